// SPDX-License-Identifier: Apache-2.0
/**
 * The databases that policies can name, and their credentials. Credentials are files that the administrator mounts,
 * named after the StatefulSet, so a policy cannot have another group's credentials sent to its own pods.
 */
import { join } from 'node:path';
import { type QuorumTarget, SYSTEM_KINDS } from '../../../api/quorum.ts';
import { readOptionalCredential } from '../../../base/credential-file.ts';
import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import type { GroupAccess, QuorumAdapter } from '../../../base/domain/evidence/quorum.ts';
import { createEtcdAdapter } from './etcd/adapter.ts';
import { createPatroniAdapter } from './patroni/adapter.ts';
import type { ReplicationAdapter } from './replication.ts';
import { createSentinelAdapter } from './sentinel/adapter.ts';

/** How the quorum controller reaches databases. */
export interface Databases {
  readonly adapters: Readonly<
    Partial<
      Record<QuorumTarget['system'], (access: GroupAccess) => QuorumAdapter | ReplicationAdapter>
    >
  >;
  /** Reads the credentials of a group as they are now, or says what is wrong with them. Never rejects. */
  access(
    group: Pick<WorkloadRef, 'namespace' | 'name'>,
    target: QuorumTarget,
  ): Promise<GroupAccess | string>;
}

const FILES = [
  'ca.crt',
  'tls.crt',
  'tls.key',
  'username',
  'password',
  'sentinel-username',
  'sentinel-password',
  'postgres-username',
  'postgres-password',
  'postgres-database',
  'postgres-ca.crt',
] as const;

type Files = Partial<Record<(typeof FILES)[number], string | undefined>>;

const problemOf = (files: Files, prefix: string, { serverName, system }: QuorumTarget) => {
  if (serverName !== undefined && !files['ca.crt'])
    return `TLS needs the file ${prefix}ca.crt in --quorum-access`;
  // Otherwise anyone who can edit the policy could have the password sent in plaintext.
  if (serverName === undefined && files['ca.crt'])
    return `TLS is configured by ${prefix}ca.crt: also set \`quorum.serverName\``;
  const hasDefaultUser = SYSTEM_KINDS[system] === 'async';
  const needs: readonly (readonly [keyof Files, keyof Files])[] = [
    ['tls.crt', 'tls.key'],
    ['tls.key', 'tls.crt'],
    ['username', 'password'],
    ['sentinel-username', 'sentinel-password'],
    ['postgres-username', 'postgres-password'],
    ['postgres-database', 'postgres-password'],
    ['postgres-ca.crt', 'postgres-password'],
    ...(hasDefaultUser ? [] : [['password', 'username'] as const]),
  ];
  const half = needs.find(([given, needed]) => files[given] && !files[needed]);
  return half && `${prefix}${half[0]} and ${prefix}${half[1]} must be provided together`;
};

const accessOf = (files: Files): GroupAccess => {
  const { 'ca.crt': ca, 'tls.crt': cert, 'tls.key': key, username = '', password } = files;
  const { 'sentinel-username': watcher = '', 'sentinel-password': watcherPassword } = files;
  return {
    ...(ca && { tls: { ca, ...(cert && key && { cert, key }) } }),
    ...(password && { login: { user: username, password } }),
    ...(watcherPassword && { watcherLogin: { user: watcher, password: watcherPassword } }),
    ...(files['postgres-password'] && {
      sqlLogin: {
        user: files['postgres-username'] || 'homeostat',
        password: files['postgres-password'],
        database: files['postgres-database'] || 'postgres',
        ...(files['postgres-ca.crt'] && { ca: files['postgres-ca.crt'] }),
      },
    }),
  };
};

/** @param directory where the credentials are; empty: there are none */
export const createDatabases = (directory: string): Databases => ({
  adapters: {
    etcd: createEtcdAdapter,
    patroni: createPatroniAdapter,
    sentinel: createSentinelAdapter,
  },
  access: ({ namespace, name }, target) => {
    const prefix = `${namespace}_${name}_`;
    const paths = directory === '' ? [] : FILES.map((file) => join(directory, prefix + file));
    return Promise.all(paths.map(readOptionalCredential)).then(
      (texts) => {
        const files: Files = Object.fromEntries(FILES.map((file, index) => [file, texts[index]]));
        return problemOf(files, prefix, target) ?? accessOf(files);
      },
      ({ code }: NodeJS.ErrnoException) =>
        `the files ${prefix}* in --quorum-access cannot be read: ${code}`,
    );
  },
});
