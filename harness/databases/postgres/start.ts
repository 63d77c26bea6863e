/**
 * How PostgreSQL gets its first data and starts. An image that follows the official one does both itself, with its own
 * locale and its scripts in /docker-entrypoint-initdb.d. Any other server gets the official image's locale: from the C
 * library if the machine has it there, and otherwise from ICU. The script tries `initdb` with each in turn.
 */
import { z } from 'zod';

const INVALID_LOCALE = "expected a locale in UTF-8, such as 'sv_SE.utf8', or 'C'";
/** ICU would take an unknown language, and sort by its default. The name becomes a part of a shell script. */
export const LOCALE = z
  .string(INVALID_LOCALE)
  .regex(/^(C|[a-z]{2,3}_[A-Z]{2})(\.(utf|UTF)-?8)?$/, { error: INVALID_LOCALE, abort: true })
  .refine((name) => name.startsWith('C') || isKnownLanguage(name.split('_')[0]), INVALID_LOCALE);

const FLAGS = ['--no-sync', '--wal-segsize=1', '--auth=trust', '--username=postgres', '--encoding=UTF8'];
/** glibc first compares without spaces, punctuation and symbols: `ab` precedes `a c`. ICU must be told to. */
const LIKE_GLIBC = 'u-ka-shifted-kv-symbol';

function isKnownLanguage(code: string): boolean {
  return new Intl.DisplayNames('en', { type: 'language', fallback: 'none' }).of(code) !== undefined;
}

/** The best way first. Messages stay in English, because the harness reads them. */
function listLocaleFlags(locale: string): string[][] {
  if (locale === 'C') return [['--locale=C']];
  const [name] = locale.split('.');
  const libc = [`--locale=${name}.UTF-8`, '--lc-messages=C'];
  const icu = [
    '--locale=C.UTF-8',
    '--locale-provider=icu',
    `--icu-locale=${name.replace('_', '-')}-${LIKE_GLIBC}`,
  ];
  return name === 'C' ? [libc] : [libc, icu];
}

/** The flags of each attempt. ICU needs PostgreSQL 15, so an older server may get `C`, unless the user has chosen. */
export function listInitdbAttempts(locale: string | undefined): string[][] {
  const localeFlags =
    locale === undefined ? ['en_US', 'C'].flatMap(listLocaleFlags) : listLocaleFlags(locale);
  return localeFlags.map((flags) => [...FLAGS, ...flags]);
}

/** A script for `sh -e`. Its arguments are the directory of the programs, if known, and then those of the server. */
export function writeStartScript(locale: string | undefined, usesEntrypoint: boolean): string {
  return `
    PATH=$1:$PATH:$(echo /usr/lib/postgresql/*/bin); shift; cd "\${PGDATA%/*}"
    rm -f "$PGDATA/postmaster.pid"
    ${usesEntrypoint ? writeEntrypointCall(locale) : ''}
    ${writeInitScript(locale)}
    exec postgres -c unix_socket_directories= "$@"`;
}

/** The part of that script that creates the first data, unless it is there. `initdb` must be on PATH. */
export function writeInitScript(locale: string | undefined): string {
  const attempts = listInitdbAttempts(locale).map((flags) => `attempt ${flags.join(' ')}`);
  return `
    export LC_ALL=C
    attempt() { rm -rf "$PGDATA"; problems="$problems $(initdb "$@" 2>&1 > /dev/null)"; }
    if [ ! -f "$PGDATA/ready" ]; then
      ${attempts.join(' || ')} || { echo "$problems" >&2; exit 1; }
      echo 'host all all all trust' >> "$PGDATA/pg_hba.conf"; touch "$PGDATA/ready"
    fi`;
}

/** Other images have a docker-entrypoint.sh too, such as that of Node.js. Only PostgreSQL's have the directory. */
function writeEntrypointCall(locale: string | undefined): string {
  const [libc = '', icu = libc] = (locale === undefined ? [] : listLocaleFlags(locale)).map((flags) =>
    flags.join(' '),
  );
  return `
    if [ -d /docker-entrypoint-initdb.d ] && entrypoint=$(PATH=$PATH:/ command -v docker-entrypoint.sh); then
      chosen='${icu}'
      if locale -a 2> /dev/null | grep -qx '${locale?.split('.')[0] ?? 'C'}.utf8'; then chosen='${libc}'; fi
      export POSTGRES_USER=postgres POSTGRES_DB=postgres POSTGRES_HOST_AUTH_METHOD=trust
      export POSTGRES_INITDB_ARGS="$POSTGRES_INITDB_ARGS ${FLAGS.join(' ')} $chosen"
      exec "$entrypoint" postgres "$@"
    fi`;
}
