/**
 * Random values come from the host's seed. The real function usually runs first, to check the arguments and to shape
 * the result. What OpenSSL picks at random by itself cannot be seeded, and is refused.
 */
import crypto, { type KeyObject, type webcrypto } from 'node:crypto';
import type { Host } from '../guard/host.ts';
import { type AnyFunction, isNodeProgram, refuse, replace, type Simulated } from './replace.ts';
import { callBackLater } from './timers.ts';

const UNSEEDED = "its result depends on OpenSSL's own random numbers, which are not simulated";
const RANDOMIZED_ALGORITHM = /^(ec|ecdsa|dsa|rsa-pss|rsa-oaep|ml-.*|slh-.*)$/i;

/** Uses each random number for four bytes. */
export function fillRandomly<Bytes extends Uint8Array>(host: Host, bytes: Bytes): Bytes {
  for (let index = 0, bits = 0; index < bytes.length; index++, bits >>>= 8) {
    if (index % 4 === 0) bits = host.random.int(2 ** 32);
    bytes[index] = bits;
  }
  return bytes;
}

export function asBytes(data: unknown): Buffer {
  return ArrayBuffer.isView(data)
    ? Buffer.from(data.buffer, data.byteOffset, data.byteLength)
    : Buffer.from(data as ArrayBuffer);
}

/** 53 random bits. With only 32, identifiers made from `Math.random()` would collide where real ones do not. */
function pickFraction(host: Host): number {
  const random = host.momentRandom?.here() ?? host.random;
  return (random.int(2 ** 21) + random.next()) / 2 ** 21;
}

function createUuid(host: Host, version: 4 | 7): string {
  const bytes = fillRandomly(host, Buffer.alloc(16));
  if (version === 7) bytes.writeUIntBE(Date.now(), 0, 6);
  bytes[6] = (bytes[6] & 0x0f) | (version << 4);
  bytes[8] = (bytes[8] & 0x3f) | 0x80;
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

function reseedSecret(host: Host, key: KeyObject): Buffer<ArrayBuffer> {
  return fillRandomly(host, Buffer.from(key.export()));
}

/** For a function that is synchronous unless it is given a callback. */
export function withOptionalCallback(simulated: Simulated): Simulated {
  return (host, args, self, real) => {
    if (typeof args.at(-1) !== 'function') return simulated(host, args, self, real);
    callBackLater(host, args.at(-1), () => simulated(host, args.slice(0, -1), self, real));
    return undefined;
  };
}

const fillRange: Simulated = (host, args, self, real) => {
  const data = real.apply(self, args) as { readonly BYTES_PER_ELEMENT?: number };
  const [, offset = 0, count = Infinity] = args as (number | undefined)[];
  const width = data.BYTES_PER_ELEMENT ?? 1;
  fillRandomly(host, asBytes(data).subarray(offset * width, (offset + count) * width));
  return data;
};

const pickInteger: Simulated = (host, args, _, real) => {
  real(...args);
  const [low, high] = (args[1] === undefined ? [0, args[0]] : args) as number[];
  return low + Math.floor(pickFraction(host) * (high - low));
};

export function replaceRandomness(): void {
  const webCrypto = Reflect.getPrototypeOf(crypto.webcrypto) as object;
  const pickBytes = withOptionalCallback((host, [size], _, real) => fillRandomly(host, real(size) as Buffer));
  replace(Math, 'random', pickFraction);
  for (const name of ['randomBytes', 'pseudoRandomBytes', 'prng', 'rng']) replace(crypto, name, pickBytes);
  replace(crypto, 'randomFillSync', fillRange);
  replace(webCrypto, 'getRandomValues', (host, [data], self, real) => fillRange(host, [data], self, real));
  replace(crypto, 'randomInt', withOptionalCallback(pickInteger));
  for (const holder of [crypto, webCrypto]) replace(holder, 'randomUUID', (host) => createUuid(host, 4));
  replace(crypto, 'randomUUIDv7', (host) => createUuid(host, 7));
  replace(crypto, 'generateKeySync', (host, args, _, real) =>
    crypto.createSecretKey(reseedSecret(host, real(...args) as KeyObject)),
  );
  for (const name of ['generateKeyPair', 'generateKeyPairSync', 'generatePrime', 'generatePrimeSync'])
    replace(crypto, name, (host) => refuse(host, `crypto.${name}()`, UNSEEDED));
}

/** Call after thread-pool.ts has replaced the same functions, so that a refusal still finds its caller. */
export function replaceRandomizedCryptography(): void {
  const subtle = Reflect.getPrototypeOf(crypto.subtle) as object;
  const refuseIf = (holder: object, call: string, isRandom = (_: unknown[]): boolean => true): void => {
    replace(holder, call.slice(call.lastIndexOf('.') + 1), (host, args, self, real) =>
      !isNodeProgram(host) && isRandom(args) ? refuse(host, `${call}()`, UNSEEDED) : real.apply(self, args),
    );
  };
  for (const name of ['publicEncrypt', 'encapsulate']) refuseIf(crypto, `crypto.${name}`);
  for (const name of ['ECDH', 'DiffieHellman', 'DiffieHellmanGroup'] as const)
    refuseIf(crypto[name].prototype, `${name}.generateKeys`);
  refuseIf(crypto, 'crypto.sign', (args) => signsRandomly(args[2]));
  refuseIf(crypto.Sign.prototype, 'Sign.sign', (args) => signsRandomly(args[0]));
  for (const [name, index] of Object.entries({ sign: 0, encrypt: 0, wrapKey: 3 }))
    refuseIf(subtle, `crypto.subtle.${name}`, (args) =>
      RANDOMIZED_ALGORITHM.test(algorithmName(args[index])),
    );
  for (const name of ['encapsulateBits', 'encapsulateKey']) refuseIf(subtle, `crypto.subtle.${name}`);
  replace(subtle, 'generateKey', generateWebKey);
}

async function generateWebKey(
  host: Host,
  args: unknown[],
  self: unknown,
  real: AnyFunction,
): Promise<unknown> {
  const [algorithm, isExtractable, usages] = args;
  if (!/^(aes-|hmac)/i.test(algorithmName(algorithm))) refuse(host, 'crypto.subtle.generateKey()', UNSEEDED);
  const key = (await real.call(self, algorithm, true, usages)) as webcrypto.CryptoKey;
  const secret = reseedSecret(host, crypto.KeyObject.from(key));
  return crypto.subtle.importKey('raw', secret, key.algorithm, Boolean(isExtractable), key.usages);
}

function algorithmName(algorithm: unknown): string {
  return String(Reflect.get(Object(algorithm), 'name') ?? algorithm);
}

function signsRandomly(given: unknown): boolean {
  const { key = given, padding } = Object(given) as { key?: unknown; padding?: number };
  if (padding === crypto.constants.RSA_PKCS1_PSS_PADDING) return true;
  if (key instanceof CryptoKey) return RANDOMIZED_ALGORITHM.test(key.algorithm.name);
  const parsed = key instanceof crypto.KeyObject ? key : crypto.createPrivateKey(given as string);
  return RANDOMIZED_ALGORITHM.test(parsed.asymmetricKeyType ?? '');
}
