/** Registers in PostgreSQL. */
import 'reflect-metadata';
import { Body, Controller, Get, Module, Param, Put } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Column, DataSource, Entity, PrimaryColumn } from 'typeorm';

@Entity()
class Item {
  @PrimaryColumn() key: string;
  @Column() value: number;
}

@Controller('items')
class Items {
  constructor(private readonly source: DataSource) {}

  @Get(':key')
  async read(@Param('key') key: string) {
    return (await this.source.manager.findOneBy(Item, { key })) ?? { key, value: null };
  }

  @Put(':key')
  async write(@Param('key') key: string, @Body('value') value: number) {
    await this.source.transaction((manager) => manager.upsert(Item, { key, value }, ['key']));
  }
}

/** Returns the server's URL. */
export async function serve(url: string, step: () => Promise<void>): Promise<string> {
  const useFactory = () => new DataSource({ type: 'postgres', url, entities: [Item] }).initialize();
  @Module({ controllers: [Items], providers: [{ provide: DataSource, useFactory }] })
  class Root {}
  const app = await NestFactory.create(Root);
  app.use((_request, _response, next) => step().then(next));
  await app.listen(0, '127.0.0.1');
  return app.getUrl();
}
