// SPDX-License-Identifier: Apache-2.0
/**
 * The databases that policies can name, and their credentials. Credentials are files that the administrator mounts,
 * named after the StatefulSet, so a policy cannot have another group's credentials sent to its own pods.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { QuorumTarget } from '../../../api/quorum.ts';
import type { WorkloadRef } from '../../../base/domain/entity.ts';
import type { GroupAccess, QuorumAdapter } from '../../../base/domain/quorum.ts';
import { createEtcdAdapter } from './etcd/adapter.ts';

/** How the quorum controller reaches databases. */
export interface Databases {
  readonly adapters: Readonly<
    Record<QuorumTarget['system'], (access: GroupAccess) => QuorumAdapter>
  >;
  /** Reads the credentials of a group as they are now, or says what is wrong with them. Never rejects. */
  access(
    group: Pick<WorkloadRef, 'namespace' | 'name'>,
    target: QuorumTarget,
  ): Promise<GroupAccess | string>;
}

const FILES = ['ca.crt', 'tls.crt', 'tls.key', 'username', 'password'];

const readOptional = (path: string): Promise<string | undefined> =>
  readFile(path, 'utf8').then(
    (text) => text.replace(/\r?\n$/, ''),
    (error: NodeJS.ErrnoException) => (error.code === 'ENOENT' ? undefined : Promise.reject(error)),
  );

const accessOf = (
  [ca, cert, key, user, password]: readonly (string | undefined)[],
  prefix: string,
  { serverName }: QuorumTarget,
): GroupAccess | string => {
  if (serverName !== undefined && !ca)
    return `TLS needs the file ${prefix}ca.crt in --quorum-access`;
  // Otherwise anyone who can edit the policy could have the password sent in plaintext.
  if (serverName === undefined && ca)
    return `TLS is configured by ${prefix}ca.crt: also set \`quorum.serverName\``;
  if (!cert !== !key) return `${prefix}tls.crt and ${prefix}tls.key must be provided together`;
  if (!user !== !password)
    return `${prefix}username and ${prefix}password must be provided together`;
  return {
    ...(ca && { tls: { ca, ...(cert && key && { cert, key }) } }),
    ...(user && password && { login: { user, password } }),
  };
};

/** @param directory where the credentials are; empty: there are none */
export const createDatabases = (directory: string): Databases => ({
  adapters: { etcd: createEtcdAdapter },
  access: ({ namespace, name }, target) => {
    const prefix = `${namespace}_${name}_`;
    const paths = directory === '' ? [] : FILES.map((file) => join(directory, prefix + file));
    return Promise.all(paths.map(readOptional)).then(
      (texts) => accessOf(texts, prefix, target),
      ({ code }: NodeJS.ErrnoException) =>
        `the files ${prefix}* in --quorum-access cannot be read: ${code}`,
    );
  },
});
