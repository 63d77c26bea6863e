/**
 * A self-signed certificate for the tests of TLS. The arguments also suit LibreSSL, which is the `openssl` of macOS: it
 * writes elliptic keys in a form that TLS refuses, and takes `-keyout -` for the name of a file.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { requirePrograms } from './programs.ts';

/** Returns the key and the certificate in one PEM text. Skips the test without `openssl`. */
export function createCertificate(test: Mocha.Context, name: string, ...more: string[]): string {
  requirePrograms(test, 'openssl');
  const cwd = mkdtempSync(join(tmpdir(), 'splitbrain-certificate-'));
  try {
    const args = [...`req -x509 -newkey rsa:2048 -nodes -keyout key -subj /CN=${name}`.split(' '), ...more];
    const certificate = execFileSync('openssl', args, { cwd, encoding: 'utf8', stdio: 'pipe' });
    return readFileSync(join(cwd, 'key'), 'utf8') + certificate;
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
