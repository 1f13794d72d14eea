// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { file } from './setting-schemas.ts';

export const QUORUM_SETTINGS = {
  quorumAccess: {
    schema: file,
    default: '',
    help: 'directory with certificates and passwords for the databases of quorum targets; empty: no credentials',
  },
  watchStores: {
    schema: z.enum(['true', 'false']).transform((text) => text === 'true'),
    default: 'false',
    help: 'whether etcd, Patroni and Sentinel are watched without a policy; such a store gets Incidents, and never an action',
  },
} as const;
