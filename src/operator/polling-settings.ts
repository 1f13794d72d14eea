// SPDX-License-Identifier: Apache-2.0
import { duration } from './setting-schemas.ts';

export const POLLING_SETTINGS = {
  prometheusInterval: {
    schema: duration.refine((ms) => ms >= 1_000 && ms <= 60_000, 'must be from 1s to 1m'),
    default: '15s',
    help: 'interval between polls of Prometheus and Alertmanager',
  },
  prometheusSurgeInterval: {
    schema: duration.refine(
      (ms) => ms === 0 || (ms >= 1_000 && ms <= 15_000),
      'must be from 1s to 15s, or 0s',
    ),
    default: '0s',
    help: 'interval between further polls of what a proxy counts for the workloads with `surge`; 0s: none',
  },
} as const;
