// SPDX-License-Identifier: Apache-2.0
/** The console of `watch`: that of `ui`, with the operator in this process, and without a way to write. */
import type { Missing } from '../../console/model/parts.ts';
import type { Reader } from '../../console/reader.ts';
import type { Backend } from '../../console/server.ts';
import type { Watcher } from '../../offline/watch/watcher.ts';
import type { Cluster } from '../cluster.ts';
import { withClusterFlags } from '../cluster-flags.ts';
import { DEFAULT_PLACE } from '../defaults.ts';
import type { Asked } from '../subcommand.ts';
import { liveBackend } from '../ui/live.ts';
import type { OperatorLink } from '../ui/operator-link.ts';

const READ_ONLY = { message: '`watch` only reads. `setup` installs the operator.', command: null };
const BADGE = { health: 'ok', text: 'Watching', detail: 'On this machine, read-only.' } as const;

const linkTo = (watcher: Watcher): OperatorLink => ({
  presence: async () => {
    const problems = [...watcher.problems].map(
      ([what, problem]): Missing => ({
        what,
        reason: 'NoTelemetry',
        message: `Cannot read ${what}: ${problem}.`,
        command: null,
        isPartial: true,
      }),
    );
    return { badge: BADGE, problems, leader: '', leaderless: [] };
  },
  query: async (path) => {
    const page = await watcher.query(path);
    return page?.status === 200
      ? { page: JSON.parse(page.body) }
      : { problem: page?.body.trim() ?? 'it is starting' };
  },
  difference: async (action) => ({ page: { objects: watcher.fixOf(action)?.values ?? [] } }),
});

export const watchBackend = (
  cluster: Cluster,
  watcher: Watcher,
  { program, clusterFlags }: Asked,
  { scope, notes }: { readonly scope: string | null; readonly notes: readonly string[] },
): Backend & { close(): Promise<void> } => {
  const live = liveBackend(cluster, {
    program,
    scope,
    traceUrl: null,
    operatorNamespace: DEFAULT_PLACE,
    operatorUrl: null,
    operator: linkTo(watcher),
    // Asking the API server who the user is would be a POST.
    identify: async () => (watcher.failure ? Promise.reject(watcher.failure) : 'You, read-only'),
    isRecording: true,
    isWatchOnly: true,
    // Other subcommands would look for these Incidents in the cluster.
    toRun: (line) => {
      if (line.startsWith(`${program} `)) return null;
      return line.startsWith('git ') || line.includes(' | ')
        ? line
        : withClusterFlags(line, clusterFlags);
    },
  });
  const reader = (): Reader => {
    const own = live.reader({});
    const read = own.source.bind(own);
    return Object.assign(own, {
      source: async () => ({ ...(await read()), watch: { notes } }),
      may: async () => ({ isAllowed: false, ...READ_ONLY }),
      manualFix: (action) => watcher.fixOf(action)?.steps,
    } satisfies Partial<Reader>);
  };
  const refuse = async () => ({ outcome: 'refused', ...READ_ONLY }) as const;
  return { ...live, reader, writers: { decide: refuse, pause: refuse, resume: refuse } };
};
