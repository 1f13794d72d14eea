// SPDX-License-Identifier: Apache-2.0
/** The bodies of `GET /patroni` and `GET /cluster`. Patroni omits what is false or empty. */
import { z } from 'zod';
import type { Answer } from '../../../../base/domain/evidence/quorum.ts';
import { type Reply, WRONG_PORT } from './rest.ts';

const name = z.string().regex(/^[ -~]{1,253}$/);
const flag = z.boolean().default(false);
const position = z.number().min(0).refine(Number.isInteger).transform(BigInt).nullish();
const release = z.object({ version: z.string().regex(/^\d{1,4}\.\d{1,4}[\w.+-]{0,20}$/) });

const statusSchema = z.object({
  patroni: release.extend({ scope: name, name: name.optional() }),
  state: z.string().regex(/^[a-z ()]{1,60}$/),
  role: z.string().max(40).nullish(),
  postmaster_start_time: z.string().max(64).nullish(),
  database_system_identifier: z
    .string()
    .regex(/^\d{1,20}$/)
    .optional(),
  timeline: z.int().min(0).nullish(),
  xlog: z
    .object({
      location: position,
      received_location: position,
      replayed_location: position,
      paused: z.boolean().nullish(),
    })
    .optional(),
  replication_state: z.string().max(40).optional(),
  replication: z
    .array(
      z.object({
        application_name: z.string().nullish(),
        client_addr: z.string().nullish(),
        state: z.string().nullish(),
        sync_state: z.string().nullish(),
      }),
    )
    .default([]),
  tags: z.record(z.string(), z.unknown()).default({}),
  dcs_last_seen: z.number(),
  cluster_unlocked: flag,
  failsafe_mode_is_active: flag,
  pause: flag,
  pending_restart: flag,
  quorum_standby: flag,
  sync_standby: flag,
  watchdog_failed: flag,
});

/** What a member says of itself. */
export type Status = z.output<typeof statusSchema> & {
  /** Time since it last read its store, by its own clock alone. */
  readonly storeAgeMs: number | undefined;
};

/** Parses the answer of a pod to `GET /patroni`. */
export const statusOf = (pod: string, answer: Answer<Reply>): Answer<Status> => {
  if (answer.kind !== 'ok') return answer;
  const failed = (reason: string) => ({ kind: 'failed', reason }) as const;
  const { body, clockMs } = answer.value;
  const version = z.object({ patroni: release }).safeParse(body).data?.patroni.version;
  if (version !== undefined && !/^[34]\./.test(version))
    return failed(`it runs Patroni ${version}: only versions 3 and 4 are supported`);
  const { data } = statusSchema.safeParse(body);
  if (data === undefined) return failed(`GET /patroni did not return a status: ${WRONG_PORT}`);
  if ((data.patroni.name ?? pod) !== pod)
    return failed(`its Patroni is named ${data.patroni.name}: set PATRONI_NAME to the pod's name`);
  const storeAgeMs = clockMs === undefined ? undefined : clockMs - data.dcs_last_seen * 1000;
  return { kind: 'ok', value: { ...data, storeAgeMs } };
};

/** The role of its server, if that runs. In the state `unknown` it runs, but Patroni's query failed. */
export const roleOf = ({ role, xlog, state }: Status): 'primary' | 'replica' | undefined => {
  if (xlog === undefined && state !== 'unknown') return undefined;
  if (role === 'primary' || role === 'master') return 'primary';
  return role === 'replica' ? role : undefined;
};

const viewSchema = z.object({
  members: z.array(z.object({ name, role: z.string(), api_url: z.string().nullish() })),
  scheduled_switchover: z.object({}).optional(),
});

/** What a member has read in its store. */
export interface StoreView {
  /** Absent also while the pod of the lease's holder does not exist. */
  readonly leader?: string | undefined;
  readonly hasSwitchover: boolean;
  readonly members?: readonly string[];
}

/** Parses the body of `GET /cluster`. Its states and positions are outdated, and are not used. */
export const viewOf = (body: unknown, pods: number): StoreView | undefined => {
  const { data } = viewSchema.safeParse(body);
  return (
    data && {
      leader: data.members.find(({ role }) => role === 'leader')?.name,
      // Patroni lists every pod that has its labels. One without an address may be a pooler, so it counts only
      // in the layout with one StatefulSet for each member.
      members: data.members.flatMap((each) =>
        each.api_url || (pods === 1 && each.name.endsWith('-0')) ? each.name : [],
      ),
      hasSwitchover: data.scheduled_switchover !== undefined,
    }
  );
};

export const mayLead = ({ tags, watchdog_failed }: Status): boolean =>
  !(watchdog_failed || tags['nostream']) &&
  !(tags['nofailover'] ?? Number(tags['failover_priority'] ?? 1) <= 0);
