// SPDX-License-Identifier: Apache-2.0
/** The console on a modelled cluster, in which the visitor decides a request. */
import { setTimeout } from 'node:timers/promises';
import { VERSION } from '../../base/version.ts';
import type { DemoStage } from '../../console/model/session.ts';
import type { Reader } from '../../console/reader.ts';
import { MAP_WINDOW_MS } from '../../console/reader.ts';
import type { Backend, Writers } from '../../console/server.ts';
import { differencesOf } from '../../control/healing/actions/undo/revert/difference.ts';
import { storedEntry } from '../../control/healing/actions/undo/revert/value-store.ts';
import { guardedActions } from '../../control/registered.ts';
import {
  type ApprovalRequest,
  approvalObject,
  type Decision,
  isPendingRequest,
  requestOf,
} from '../../kubernetes/objects/approval-request.ts';
import { textsAt } from '../../kubernetes/objects/raw-json.ts';
import { currentFrame } from '../../offline/backtest/tape.ts';
import { ModelledCluster } from '../../offline/demo/modelled-cluster.ts';
import { REVERT_SECRET, SECRETS } from '../../offline/demo/shop.ts';
import { KINDS } from '../kinds.ts';
import type { Answer, Asked } from '../subcommand.ts';
import { consoleOptionsOf } from '../ui/options.ts';
import { offlineReader } from '../ui/recording.ts';
import { serveConsole } from '../ui/serve.ts';
import { STALE } from '../ui/writers.ts';

const VISITOR = 'visitor';
/** Modelled seconds in a real one. The verification of a fix takes ten minutes. */
const SPEED: Readonly<Record<DemoStage, number>> = {
  asking: 1,
  fixing: 30,
  healed: 1,
  declined: 1,
};
const NO_PAUSE = { message: 'The demo cannot be paused.', command: null } as const;

const stageOf = ({ server }: ModelledCluster): DemoStage => {
  const [action] = server.peek(KINDS.actions);
  const isDecided = server.peek(KINDS.approvals).length > 0;
  if (!action?.status?.finishedAt) return isDecided ? 'fixing' : 'asking';
  if (action.status.phase !== 'Succeeded') return 'declined';
  return server.peek(KINDS.incidents).every(({ status }) => status?.state === 'Resolved')
    ? 'healed'
    : 'fixing';
};

const readerOf = (cluster: ModelledCluster): Reader => {
  const { server, engine } = cluster;
  const objects = Map.groupBy(server.everything(), ({ resource }) => resource);
  const present: Parameters<typeof offlineReader>[0] = {
    frameAt: (nowMs) => currentFrame(engine, nowMs, MAP_WINDOW_MS),
    objectsAt: (resource) => (objects.get(resource) ?? []).map(({ object }) => ({ ...object })),
    seriesAt: (query, nowMs) => engine.query({ kind: 'series', ...query, nowMs }).series,
  };
  return {
    ...offlineReader(present, 0, server.nowMs()),
    source: async () => ({
      kind: 'cluster',
      context: 'Modelled cluster',
      server: '',
      user: { value: VISITOR },
      operator: { health: 'ok', text: 'Running', detail: 'In this process, on a virtual clock.' },
      demo: stageOf(cluster),
    }),
    may: async ({ kind }) =>
      kind === 'approvals' ? { isAllowed: true } : { isAllowed: false, ...NO_PAUSE },
    difference: async (action) => {
      const entry = storedEntry(textsAt(server.find(SECRETS, REVERT_SECRET), 'data'), action);
      return { value: await differencesOf(entry?.edits ?? [], async () => true) };
    },
  };
};

export const decideAsVisitor = (
  { server }: ModelledCluster,
  request: ApprovalRequest,
  said: { readonly decision: Decision; readonly reason?: string },
): void => {
  const approval = approvalObject(request, { ...said, approver: VISITOR });
  const name = `${approval.metadata.generateName}${server.peek(KINDS.approvals).length}`;
  server.put(KINDS.approvals, { ...approval, metadata: { ...approval.metadata, name } });
};

const writersOf = (cluster: ModelledCluster): Writers => ({
  decide: async ({ request, decision, reason }) => {
    const action = cluster.server.find(KINDS.actions, request);
    const current = requestOf('healingaction', action);
    if (!isPendingRequest(action) || current.id !== request.id) return STALE;
    decideAsVisitor(cluster, current, { decision, ...(reason && { reason }) });
    return { outcome: 'done', message: '', command: null };
  },
  pause: async () => ({ outcome: 'refused', ...NO_PAUSE }),
  resume: async () => ({ outcome: 'refused', ...NO_PAUSE }),
});

export const backendOf = (
  cluster: ModelledCluster,
  program: string,
  traceUrl: string | null,
): Backend => ({
  settings: {
    program,
    traceUrl,
    version: VERSION,
    operatorNamespace: REVERT_SECRET.namespace,
    scope: null,
    isRecording: true,
    actions: guardedActions,
  },
  reader: () => readerOf(cluster),
  writers: writersOf(cluster),
  revision: () => cluster.server.nowMs(),
});

export const startShop = (asked: Asked): Promise<ModelledCluster> =>
  ModelledCluster.afterBadDeploy(asked.now, (message, keys) =>
    asked.progress(`${message}: ${keys?.error ?? ''}`, true),
  );

/** Serves the console, and lets the model's time pass until that ends. @throws Failure */
export const openModelledCluster = async (asked: Asked): Promise<Answer> => {
  const { port, traceUrl } = consoleOptionsOf(asked);
  const cluster = await startShop(asked);
  const answer = await serveConsole(backendOf(cluster, asked.program, traceUrl), {
    port,
    subject: 'a modelled cluster with a bad deploy',
  });
  let isOver = false;
  const run = async (): Promise<void> => {
    while (!isOver)
      await Promise.all([cluster.pass(1_000 * SPEED[stageOf(cluster)]), setTimeout(1_000)]);
  };
  const served = answer.running?.finally(() => {
    isOver = true;
  });
  return { ...answer, running: Promise.all([served, run()]) };
};
