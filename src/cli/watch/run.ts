// SPDX-License-Identifier: Apache-2.0

import { setFlagsFromString } from 'node:v8';
import { redact } from '../../base/domain/text/redact.ts';
import type { Log } from '../../base/instrumentation/log.ts';
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import { BUILT_IN, collectionPath } from '../../kubernetes/client/resource.ts';
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import { ReadOnlyCluster } from '../../offline/watch/read-only-cluster.ts';
import { Watcher } from '../../offline/watch/watcher.ts';
import { Cluster } from '../cluster.ts';
import { EXIT, Failure } from '../exit.ts';
import { scopeOf } from '../scan/cluster-source.ts';
import type { Answer, Asked } from '../subcommand.ts';
import { consoleOptionsOf } from '../ui/options.ts';
import { interrupted, serveConsole } from '../ui/serve.ts';
import { watchBackend } from './backend.ts';
import { openBrowser } from './browser.ts';
import { newsOf } from './news.ts';
import { policiesOf } from './policies.ts';
import { chooseSources } from './sources.ts';

const { pods, services, deployments, replicaSets, statefulSets } = BUILT_IN;
const NEEDED = [pods, services, deployments, replicaSets, statefulSets];
/** Timestamps of objects are compared with this machine's clock. */
const MAX_SKEW_MS = 30_000;

/** The watches would wait for these permissions without end. @throws ApiError */
const expectAccess = ({ transport }: Cluster, namespace: string | undefined) =>
  Promise.all(
    NEEDED.map(async (type) => {
      const path = collectionPath(type, namespace);
      await transport.request({ method: 'GET', path, query: { limit: '1' } });
      const query = { watch: 'true', fieldSelector: 'metadata.name=-', resourceVersion: '0' };
      (await transport.watch({ path, query })).close();
    }),
  );

/** The loop's warnings are about an installation. Each error is said once. */
const logOn = (say: (text: string) => void): Log => {
  const said = new Set<string>();
  const ignore = (): void => undefined;
  const error: Log['error'] = (message, keys) => {
    if (!said.has(message)) say(redact(`${message}: ${keys?.error ?? keys?.detail ?? ''}`));
    said.add(message);
  };
  return { debug: ignore, info: ignore, warn: ignore, error };
};

const explained = (error: unknown): never => {
  if (!(error instanceof ApiError && error.code === 403)) throw error;
  const remedy = 'use -n with a namespace in which you have the role view';
  throw new Failure(EXIT.unreachable, `cannot watch: ${error.message}; ${remedy}`);
};

/** @param real used for nothing but the read-only transport */
const prepare = async (asked: Asked, real: Cluster, say: (text: string) => void) => {
  const transport = new ReadOnlyCluster(real.transport, systemClock);
  const cluster = new Cluster(transport, real);
  // Not through `cluster`, which has only the namespaces that were copied.
  const direct = new Cluster(transport.unmodelled, real);
  const { namespace, nowMs, isNarrowed } = await scopeOf(direct, asked);
  const skewMs = Math.abs(nowMs - systemClock.wallMs());
  await expectAccess(cluster, namespace);
  const watcher = new Watcher({ transport, clock: systemClock, log: logOn(say), namespace });
  const policies = await policiesOf(asked, namespace, await watcher.readNamespaces());
  const wantsAlerts = policies.some(({ spec }) =>
    listAt(spec, 'triggers').some((each) => at(each, 'alert')),
  );
  const chosen = await chooseSources(cluster.in(namespace ?? real.namespace), asked, wantsAlerts);
  const notes = [
    ...(isNarrowed ? ['You may not read other namespaces.'] : []),
    ...chosen.notes,
    ...(skewMs > MAX_SKEW_MS
      ? [`This machine's clock is ${Math.round(skewMs / 1_000)} s off. Set it, or times mislead.`]
      : []),
  ];
  return { cluster, watcher, namespace, policies, chosen, notes };
};

export const runWatch = async (asked: Asked): Promise<Answer> => {
  const { port } = consoleOptionsOf(asked);
  // Otherwise V8 lets the heap grow to four times what lives in it.
  setFlagsFromString('--heap-growing-percent=30');
  const say = (text: string): void => asked.progress(text, true);
  const { cluster, watcher, namespace, policies, chosen, notes } = await prepare(
    asked,
    await asked.cluster(),
    say,
  ).catch(explained);
  const stopped = new AbortController();
  const settings = { ...chosen, readsLogs: asked.options['logs'] !== false };
  const watching = watcher.run(policies, settings, stopped.signal).finally(() => stopped.abort());
  const backend = watchBackend(cluster, watcher, asked, { scope: namespace ?? null, notes });
  const stop = async (): Promise<void> => {
    stopped.abort();
    // Closing the connections ends the requests that the loop waits for.
    await Promise.all([backend.close(), chosen.close(), (await asked.cluster()).transport.close()]);
    await watching;
  };
  const subject = `${namespace ? `namespace ${namespace}` : 'all namespaces'} of context ${cluster.context}`;
  const served = await Promise.race([watcher.listed, watching])
    .then(() =>
      asked.options['console'] === false ? null : serveConsole(backend, { port, subject }),
    )
    .catch(async (error: unknown) => {
      await stop();
      throw error;
    });
  const ended = (served?.running ?? interrupted()).then(stop);
  const running = Promise.race([ended, watching]);
  // A script has no terminal, and wants no window.
  const opens = served && asked.confirm && asked.options['open'] !== false;
  return {
    data: { ...Object(served?.data), namespace: namespace ?? null, notes },
    print: (page, isWide) => {
      page.beside(0, [], `Watching ${subject}. Nothing is installed or changed.`);
      for (const note of notes) page.beside(2, ['-'], note);
      page.line();
      if (served) served.print(page, isWide);
      else page.line('Press Ctrl+C to stop.');
    },
    updates: newsOf(backend, say, stopped.signal),
    running: Promise.all([running, opens && openBrowser(Object(served.data).url, running)]),
  };
};
