// SPDX-License-Identifier: Apache-2.0
/** The client's side of SCRAM-SHA-256 (RFC 5802), without channel binding. */
import { createHash, createHmac, pbkdf2 } from 'node:crypto';
import { promisify } from 'node:util';

const MAX_ITERATIONS = 100_000;

/** RFC 3454, tables C.1.2 and B.1. */
const SPACES = /[\p{Zs}\u200b]/gu;
const IGNORED = /[\u00ad\u1806\u2060\ufeff]|\u034f|[\u180b-\u180d]|\u200c|\u200d|[\ufe00-\ufe0f]/gu;
/** Control characters and emoji. */
const LIKELY_PROHIBITED = /[\p{C}\u{1f000}-\u{1ffff}]/u;

/**
 * Lists the forms of a password that the server may have hashed, the likelier first. PostgreSQL applies SASLprep
 * (RFC 4013), but takes the password as it is if that fails, which depends on tables of Unicode 3.2 that Node lacks.
 */
export const formsOf = (password: string): readonly string[] => {
  const mapped = password.replace(SPACES, ' ').replace(IGNORED, '');
  const forms = [...new Set([mapped.normalize('NFKC'), password])];
  return LIKELY_PROHIBITED.test(mapped) ? forms.reverse() : forms;
};

const hmac = (key: Buffer, text: string): Buffer => createHmac('sha256', key).update(text).digest();

/** Returns the client's final message, and that of a server which knows the password. */
export const finalMessages = async (password: string, nonce: string, challenge: string) => {
  const [, both = '', salt = '', count] = /^r=([^,]+),s=([^,]+),i=(\d+)/.exec(challenge) ?? [];
  if (!both.startsWith(nonce) || Number(count) > MAX_ITERATIONS)
    throw new Error('invalid SCRAM challenge');
  const salted = await promisify(pbkdf2)(
    password,
    Buffer.from(salt, 'base64'),
    Number(count),
    32,
    'sha256',
  );
  const exchange = `n=,r=${nonce},${challenge},c=biws,r=${both}`;
  const key = hmac(salted, 'Client Key');
  const signature = hmac(createHash('sha256').update(key).digest(), exchange);
  const proof = Buffer.from(key.map((byte, at) => byte ^ signature.readUInt8(at)));
  return {
    client: `c=biws,r=${both},p=${proof.toString('base64')}`,
    server: `v=${hmac(hmac(salted, 'Server Key'), exchange).toString('base64')}`,
  };
};
