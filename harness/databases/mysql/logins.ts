/**
 * Rewrites the logins of one connection, the first and each COM_CHANGE_USER, for accounts that have no password. It
 * empties the password, also in the response to a change of the plugin. Every plugin then accepts the login at once.
 *
 * The package `mysql` knows no plugins, which to the server means mysql_native_password. MySQL 8.4 has that one turned
 * off, and MySQL 9 lacks it. So such a client's login gets the name of the server's default plugin.
 */
import { CAPABILITY, Fields, HEADER_BYTES, USER_OFFSET } from './packets.ts';
import { COMMAND } from './requests.ts';

const NOTHING = Buffer.alloc(0);
const LAST_SEQUENCE = 255;
const HEAD = { ok: 0x00, changePlugin: 0xfe };
const CACHING_PLUGIN = 'caching_sha2_password';
const PASSWORD_IS_CACHED = Buffer.of(1, 3);
/** The salt does not matter, because the response is emptied. */
const CHANGE_TO_NATIVE = Buffer.from(`\u00FEmysql_native_password\0${'.'.repeat(20)}\0`, 'latin1');

/** `name` is that of the database. */
type OnLogin = (account: { user: string; name: string | undefined }) => void;

export class MysqlLogins {
  readonly #onLogin: OnLogin;
  #defaultPlugin: string | undefined;
  /** The client's capabilities. Undefined before its first login. */
  #capabilities: number | undefined;
  /** True from the start of a login until the client's next command. */
  #isLoggingIn = true;
  /** The number of dropped requests for TLS (redirection.ts). The client's sequence numbers are ahead by this much. */
  #droppedPackets = 0;
  #hasPassword = false;
  #usesCachingPlugin = false;
  #unread: Buffer = NOTHING;
  /** The remaining bytes of a packet that is forwarded unchanged, without being buffered. */
  #passingBytes = 0;
  /** Whether the next sequence number 0 continues an upload of more than 255 packets, and so begins no command. */
  #wrapsAround = false;

  constructor(onLogin: OnLogin) {
    this.#onLogin = onLogin;
  }

  readonly rewrite = (way: 'forth' | 'back', bytes: Buffer): Buffer =>
    way === 'back' ? this.#rewriteResponse(bytes) : this.#rewriteRequests(bytes);

  get #knowsPlugins(): boolean {
    return ((this.#capabilities ?? 0) & CAPABILITY.plugins) !== 0;
  }

  #rewriteRequests(bytes: Buffer): Buffer {
    let unread = this.#unread.length === 0 ? bytes : Buffer.concat([this.#unread, bytes]);
    const parts: Buffer[] = [];
    for (;;) {
      parts.push(unread.subarray(0, this.#passingBytes));
      const passed = Math.min(this.#passingBytes, unread.length);
      this.#passingBytes -= passed;
      unread = unread.subarray(passed);
      if (unread.length < HEADER_BYTES) break;
      const end = HEADER_BYTES + unread.readUIntLE(0, 3);
      const sequence = unread[3];
      const isCommand = sequence === 0 && !this.#wrapsAround;
      const lacksCommandByte = isCommand && unread.length === HEADER_BYTES && end > HEADER_BYTES;
      if (lacksCommandByte) break;
      if (isCommand) {
        this.#isLoggingIn = unread[HEADER_BYTES] === COMMAND.changeUser;
        this.#droppedPackets = 0;
      }
      if (this.#isLoggingIn) {
        if (unread.length < end) break;
        parts.push(this.#rewritePacket(unread.subarray(HEADER_BYTES, end), sequence));
        unread = unread.subarray(end);
      } else {
        this.#wrapsAround = sequence === LAST_SEQUENCE && end > HEADER_BYTES;
        this.#passingBytes = end;
      }
    }
    this.#unread = unread;
    return Buffer.concat(parts);
  }

  #rewritePacket(body: Buffer, sequence: number): Buffer {
    // COM_CHANGE_USER, in which the user follows the command's byte.
    if (sequence === 0) return toPacket(this.#rewriteLogin(body, { userOffset: 1, hasDatabase: true }), 0);
    // The response to a change of the plugin, which contains only the proof of the password.
    if (this.#capabilities !== undefined) {
      this.#hasPassword = body.length > 1;
      return toPacket(NOTHING, sequence - this.#droppedPackets);
    }
    // A request for TLS.
    if (body.length <= USER_OFFSET) {
      this.#droppedPackets++;
      return NOTHING;
    }
    // The first login.
    const capabilities = body.readInt32LE();
    this.#capabilities = capabilities;
    const hasDatabase = (capabilities & CAPABILITY.database) !== 0;
    const login = this.#rewriteLogin(body, { userOffset: USER_OFFSET, hasDatabase });
    login.writeInt32LE((capabilities & ~CAPABILITY.tls) | CAPABILITY.plugins);
    return toPacket(login, sequence - this.#droppedPackets);
  }

  #rewriteLogin(body: Buffer, layout: { userOffset: number; hasDatabase: boolean }): Buffer {
    const fields = new Fields(body, layout.userOffset);
    const user = fields.name() ?? '';
    this.#hasPassword = fields.string().length > 1;
    const rest = fields.bytes();
    this.#usesCachingPlugin = rest.includes(CACHING_PLUGIN);
    this.#onLogin({ user, name: layout.hasDatabase ? new Fields(rest, 0).name() : undefined });
    const plugin = this.#knowsPlugins ? NOTHING : Buffer.from(`${this.#defaultPlugin}\0`);
    return Buffer.concat([body.subarray(0, layout.userOffset), Buffer.from(`${user}\0\0`), rest, plugin]);
  }

  #rewriteResponse(bytes: Buffer): Buffer {
    if (this.#capabilities === undefined) {
      // The greeting ends with this name.
      this.#defaultPlugin = /(\w*)\0?$/.exec(bytes.toString('latin1'))?.[1];
      return bytes;
    }
    // A driver may change the user while earlier results still arrive. A login's response is a single packet.
    const isOnePacket = bytes.length > HEADER_BYTES && bytes.length === HEADER_BYTES + bytes.readUIntLE(0, 3);
    if (!this.#isLoggingIn || !isOnePacket) return bytes;
    const sequence = bytes[3] + this.#droppedPackets;
    const body = bytes.subarray(HEADER_BYTES);
    if (body[0] === HEAD.changePlugin) {
      if (!this.#knowsPlugins) return toPacket(CHANGE_TO_NATIVE, sequence);
      this.#usesCachingPlugin = body.includes(CACHING_PLUGIN);
    }
    if (body[0] !== HEAD.ok) return toPacket(body, sequence);
    // Compressed packets have another header, so all that follows passes unchanged.
    if (this.#capabilities & (CAPABILITY.compress | CAPABILITY.zstd)) {
      this.#isLoggingIn = false;
      this.#passingBytes = Infinity;
    }
    // A client of this plugin expects a verdict on its password before the OK.
    if (!this.#usesCachingPlugin || !this.#hasPassword) return toPacket(body, sequence);
    return Buffer.concat([toPacket(PASSWORD_IS_CACHED, sequence), toPacket(body, sequence + 1)]);
  }
}

function toPacket(body: Buffer, sequence: number): Buffer {
  const header = Buffer.from([0, 0, 0, sequence]);
  header.writeUIntLE(body.length, 0, 3);
  return Buffer.concat([header, body]);
}
