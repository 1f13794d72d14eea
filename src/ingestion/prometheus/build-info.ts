// SPDX-License-Identifier: Apache-2.0
/** Which program answers the queries, as far as it says. */
import { z } from 'zod';
import type { StoreBuild } from '../../base/domain/telemetry/polled.ts';
import { ApiFailure, type JsonApi } from './http-api.ts';

/** VictoriaMetrics names no `goVersion`, and a version of Prometheus that is not its own. */
const responseSchema = z.object({
  data: z.object({
    application: z.string().optional(),
    version: z.string(),
    goVersion: z.string(),
  }),
});

/** Only Mimir gives its name. Prometheus 1 did not have this route. */
const BY_MAJOR: Readonly<Record<string, StoreBuild['name']>> = { 0: 'Thanos', 1: 'Cortex' };

/** @returns `null` if the store does not say, or cannot be asked */
export const readBuild = async (api: JsonApi): Promise<StoreBuild | null> => {
  const response = await api.json('/api/v1/status/buildinfo').catch((error: unknown) => {
    if (!(error instanceof ApiFailure)) throw error;
  });
  const { application, version: text = '' } = responseSchema.safeParse(response).data?.data ?? {};
  const [version, major = ''] = /(?<=^v?)(\d{1,3})\.\d{1,3}\.\d{1,3}/.exec(text) ?? [];
  if (version === undefined) return null;
  if (!application) return { name: BY_MAJOR[major] ?? 'Prometheus', version };
  return application.includes('Mimir') ? { name: 'Mimir', version } : null;
};
