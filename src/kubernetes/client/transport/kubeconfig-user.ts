// SPDX-License-Identifier: Apache-2.0
/** What a user of a kubeconfig says beside what client-node reads: a token in a file, and whom to act as. */
import { readFile } from 'node:fs/promises';
import type { Fields } from '../../../base/domain/json.ts';
import { HomeostatError } from '../../../base/errors.ts';
import type { Credentials } from './credentials.ts';

type Headers = Record<string, string | string[]>;

const textOf = (user: Fields, name: string): string => {
  const value = user[name] ?? '';
  if (typeof value === 'string') return value;
  throw unusable(name, 'must be a string');
};

const textsOf = (value: unknown, name: string): string[] => {
  if (value === undefined || value === null) return [];
  if (Array.isArray(value) && value.every((each) => typeof each === 'string')) return value;
  throw unusable(name, 'must be a list of strings');
};

const unusable = (field: string, why: string): HomeostatError =>
  new HomeostatError('HOMEO_KUBE_CONFIG', { details: { detail: `users[].user.${field} ${why}` } });

/** Headers by which the API server takes us for somebody else (apiserver: pkg/endpoints/filters/impersonation.go). */
const impersonation = (user: Fields): Headers => {
  const name = textOf(user, 'as');
  const uid = textOf(user, 'as-uid');
  const groups = textsOf(user['as-groups'], 'as-groups');
  const extra = Object.entries((user['as-user-extra'] ?? {}) as Fields);
  if (name === '') {
    // Left out they would let us act with more rights than somebody meant us to have.
    const alone = [uid && 'as-uid', groups[0] && 'as-groups', extra[0] && 'as-user-extra'];
    const field = alone.find((each) => each);
    if (field) throw unusable(String(field), 'needs `as`, which names the user');
    return {};
  }
  return {
    'impersonate-user': name,
    ...(uid === '' ? {} : { 'impersonate-uid': uid }),
    ...(groups.length === 0 ? {} : { 'impersonate-group': groups }),
    ...Object.fromEntries(
      extra.map(([key, values]) => [
        `impersonate-extra-${encodeURIComponent(key).toLowerCase()}`,
        textsOf(values, `as-user-extra.${key}`),
      ]),
    ),
  };
};

/** Says why a user has no credentials now, and what its plugin wants done; never what the plugin printed. */
export const withoutCredentials = (user: Fields, cause: unknown): Error => {
  const { command, installHint = '' } = (user['exec'] ?? {}) as Fields;
  const detail = cause instanceof HomeostatError ? cause.details['detail'] : null;
  const why =
    cause instanceof SyntaxError
      ? `${String(command)} printed no ExecCredential`
      : String(detail ?? (cause as Error).message);
  return new Error([why, installHint].filter((part) => part !== '').join('; '));
};

/** Reads the headers of a user; the file of a token is read anew each time, and wins over `token`. */
export const userHeaders = async (user: Fields): Promise<Credentials['headers']> => {
  const file = textOf(user, 'tokenFile');
  if (file === '') return impersonation(user);
  try {
    const token = (await readFile(file, 'utf8')).trim();
    return { authorization: `Bearer ${token}`, ...impersonation(user) };
  } catch (cause) {
    if (textOf(user, 'token') !== '') return impersonation(user);
    const detail = `users[].user.tokenFile cannot be read: ${String(cause)}`;
    throw new HomeostatError('HOMEO_KUBE_CONFIG', { cause, details: { detail } });
  }
};
