// SPDX-License-Identifier: Apache-2.0
/** `ui --contexts` and `ui --all-contexts`. */

import { counted } from '../../base/domain/text/format.ts';
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import { isAllowed } from '../cluster.ts';
import { EXIT, Failure } from '../exit.ts';
import { KINDS } from '../kinds.ts';
import type { Answer, Asked } from '../subcommand.ts';
import { liveBackend } from './live.ts';
import { operatorOptionsOf } from './options.ts';
import { explainFailure } from './remedies.ts';
import { serveConsole } from './serve.ts';
import { type Open, severalClusters } from './several-clusters.ts';

type Options = Omit<Parameters<typeof liveBackend>[1], 'scope'>;

/** @throws Failure if the flags contradict each other, or name a context that the kubeconfig does not have */
const chosenContexts = async ({ options, contexts }: Asked): Promise<readonly string[]> => {
  const usage = (message: string) => new Failure(EXIT.usage, message);
  const { all, chosen } = await contexts();
  const flags = [chosen, options['contexts'], options['allContexts']];
  if (flags.filter((each) => each !== undefined).length > 1)
    throw usage('give only one of --context, --contexts and --all-contexts');
  if (operatorOptionsOf({ options }).operatorUrl !== null)
    throw usage('--operator-url names the operator of one cluster: use it with --context');
  if (all.length === 0)
    throw new Failure(
      EXIT.unreachable,
      'no cluster is configured: the kubeconfig has no contexts; use --kubeconfig or KUBECONFIG to choose another',
    );
  if (options['allContexts'] === true) return all;
  const listed = String(options['contexts']).split(',');
  const names = [...new Set(listed.map((name) => name.trim()).filter(Boolean))];
  const unknown = names.filter((name) => !all.includes(name));
  if (names.length > 0 && unknown.length === 0) return names;
  const what =
    names.length === 0 ? '--contexts is empty' : `there is no context ${unknown.join(', ')}`;
  throw usage(`${what}: available contexts: ${all.join(', ')}`);
};

/** Nothing is watched until the API server has said which namespaces the user may read. */
const opener =
  (asked: Asked, options: Options): Open =>
  async (context) => {
    const what = 'current data';
    const cluster = await asked.cluster({ context }).catch((error: unknown) => {
      if (error instanceof Failure) return error;
      throw error;
    });
    if (cluster instanceof Failure) {
      const message = `The context cannot be used: ${cluster.message}.`;
      const command = 'kubectl config view --minify';
      return { missing: { what, reason: 'Unreachable', message, command } };
    }
    try {
      const mayReadAll = await isAllowed(cluster, { verb: 'list', type: KINDS.incidents });
      const isAll = asked.allNamespaces || (mayReadAll && asked.namespace === undefined);
      const scope = isAll ? null : cluster.namespace;
      return { value: liveBackend(cluster, { ...options, scope }) };
    } catch (error) {
      const caller = { program: asked.program, server: cluster.server };
      return { missing: explainFailure(error, what, caller) };
    }
  };

/** Serves one console for the contexts that the flags name. @throws Failure */
export const serveContexts = async (
  asked: Asked,
  { port, ...options }: Options & { readonly port: number },
): Promise<Answer> => {
  const contexts = await chosenContexts(asked);
  const clusters = severalClusters(contexts, opener(asked, options), systemClock);
  return serveConsole(clusters, { port, subject: counted(contexts.length, 'context') });
};
