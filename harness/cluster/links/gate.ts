/** A gate holds the active faults of one directed link. All connections of the link share it, and so share its rate. */
import type { Random } from '../../base/random.ts';
import type { LinkShape } from '../cluster.ts';
import { TokenBucket } from './token-bucket.ts';

export class Gate {
  isCut = false;
  readonly random: Random;
  #shape: LinkShape = {};
  #bucket: TokenBucket | undefined;

  constructor(random: Random) {
    this.random = random;
  }

  get shape(): LinkShape {
    return this.#shape;
  }

  set shape(shape: LinkShape) {
    this.#shape = shape;
    this.#bucket = shape.rate === undefined ? undefined : new TokenBucket(shape.rate, performance.now());
  }

  get bucket(): TokenBucket | undefined {
    return this.#bucket;
  }

  get hasFault(): boolean {
    return this.isCut || Object.keys(this.#shape).length > 0;
  }

  drawDelayMs(): number {
    const { delayMs = 0, jitterMs = 0 } = this.#shape;
    return jitterMs === 0 ? delayMs : delayMs + jitterMs * this.random.next();
  }
}
