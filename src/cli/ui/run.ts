// SPDX-License-Identifier: Apache-2.0
import { type Cluster, isAllowed } from '../cluster.ts';
import { KINDS } from '../kinds.ts';
import type { Asked, Subcommand } from '../subcommand.ts';
import { consoleOptionsOf, operatorOptionsOf } from './options.ts';

/** Without a flag: all namespaces, unless the API server says that the user may not read them. */
const scopeOf = async (cluster: Cluster, asked: Asked): Promise<string | null> => {
  if (asked.allNamespaces) return null;
  if (asked.namespace !== undefined) return asked.namespace;
  // If the review fails, the console starts all the same and shows why.
  const mayReadAll = await isAllowed(cluster, { verb: 'list', type: KINDS.incidents }).catch(
    () => true,
  );
  return mayReadAll ? null : cluster.namespace;
};

export const runUi: Subcommand['run'] = async (asked) => {
  const { options, program } = asked;
  const { port, traceUrl } = consoleOptionsOf(asked);
  const { operatorNamespace, operatorUrl } = operatorOptionsOf(asked);
  if ((options['contexts'] ?? options['allContexts']) !== undefined) {
    const { serveContexts } = await import('./contexts.ts');
    return serveContexts(asked, { port, program, traceUrl, operatorNamespace, operatorUrl });
  }
  const cluster = await asked.cluster();
  // Loaded only here: the schemas and guards take long to load.
  const [{ liveBackend }, { serveConsole }, scope] = await Promise.all([
    import('./live.ts'),
    import('./serve.ts'),
    scopeOf(cluster, asked),
  ]);
  const backend = liveBackend(cluster, {
    program,
    traceUrl,
    scope,
    operatorNamespace,
    operatorUrl,
  });
  const where = scope === null ? 'all namespaces' : `namespace ${scope}`;
  return serveConsole(backend, { port, subject: `${where} of context ${cluster.context}` });
};
