// SPDX-License-Identifier: Apache-2.0
// A night in the tutorial's cluster: a leak, a crash loop, and nobody who approves. It writes down what an on-call
// engineer would find in the morning. Nothing is asserted: the output is for reading.
import { appendFileSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { stringify } from 'yaml';
import type { HealingAction } from '../../../src/api/healing-action.ts';
import type { Incident } from '../../../src/api/incident.ts';
import { durationMs } from '../../../src/base/domain/text/duration.ts';
import { CRASHING_APP, startTutorialCluster, tutorialSections } from './cluster.ts';

const USAGE =
  'usage: npm run unattended -- --out EMPTY_DIRECTORY [--for 2h] [--mode DryRun|Approve|Auto]';
const POLL_MS = 5_000;
const REPORT_MS = 10 * 60_000;

const { values } = parseArgs({
  options: {
    out: { type: 'string', default: '' },
    for: { type: 'string', default: '2h' },
    mode: { type: 'string', default: 'Approve' },
  },
});
const out = resolve(values.out);
if (
  (existsSync(out) && readdirSync(out).length > 0) ||
  !/^(\d+[hms])+$/.test(values.for) ||
  !['DryRun', 'Approve', 'Auto'].includes(values.mode)
) {
  console.error(USAGE);
  process.exit(2);
}
for (const folder of ['incidents', 'healingactions'])
  mkdirSync(join(out, folder), { recursive: true });

const time = (): string => new Date().toISOString().slice(11, 19);
const say = (text: string): void => {
  console.log(`${time()} ${text}`);
  appendFileSync(join(out, 'timeline.txt'), `${time()} ${text}\n`);
};

say('starting the cluster');
const { cluster, shell, follow, startSlack } = await startTutorialCluster(`night-${process.pid}`);
const slack = await startSlack();
slack.answer = (response, { body }) => {
  const title = `message ${slack.received.length}`;
  appendFileSync(join(out, 'messages.txt'), `--- ${title}, ${time()}\n${body.text}\n\n`);
  appendFileSync(join(out, 'messages.jsonl'), `${JSON.stringify(body)}\n`);
  say(`${title}: ${String(body.text).split('\n')[0]}`);
  response.end('ok');
};

const setUp = async (): Promise<void> => {
  const [install = [], app = [], policy = []] = tutorialSections();
  const settings = [
    'notices.existingSecret=homeostat-notices',
    'rbac.rollback=true',
    `recommendedPolicy.mode=${values.mode}`,
  ];
  say('installing Homeostat with the recommended policy, and the apps');
  await follow(install.join('\n').replace(' --wait', ` --set ${settings.join(',')} --wait`));
  await shell([...app, CRASHING_APP].join('\n'));
  await shell((policy[0] ?? '').replace('mode: DryRun', `mode: ${values.mode}`));
  say(`running for ${values.for} in mode ${values.mode}`);
  say(`to look: export KUBECONFIG=${cluster.kubeconfigPath} PATH=${cluster.dir}/bin:$PATH`);
};

const itemsAt = async <Item>(path: string): Promise<readonly Item[]> => {
  const { status, body } = await cluster.request<{ items: readonly Item[] }>('GET', path);
  if (status !== 200) throw new Error(`GET ${path} answered ${status}`);
  return body.items;
};

/** The last version of every object that was seen, also of those that were deleted since. */
const seen = {
  incidents: new Map<string, Incident>(),
  healingactions: new Map<string, HealingAction>(),
};

const stateOf = ({ status }: Incident | HealingAction): string =>
  status === undefined ? 'new' : String('state' in status ? status.state : Object(status).phase);

const record = async <Item extends Incident | HealingAction>(
  kind: keyof typeof seen,
  known: Map<string, Item>,
): Promise<void> => {
  const headline = (item: Item): string => `${stateOf(item)} ${item.status?.reason ?? ''}`.trim();
  for (const item of await itemsAt<Item>(`/apis/homeostat.dev/v1alpha1/${kind}`)) {
    const { name, resourceVersion } = item.metadata;
    const before = known.get(name);
    if (before?.metadata.resourceVersion === resourceVersion) continue;
    known.set(name, item);
    const object = { ...item, metadata: { ...item.metadata, managedFields: undefined } };
    writeFileSync(join(out, kind, `${name}.yaml`), stringify(object));
    appendFileSync(
      join(out, `${kind}.jsonl`),
      `${JSON.stringify({ seenAt: time(), ...object })}\n`,
    );
    if (before === undefined || headline(before) !== headline(item))
      say(`${kind}/${name}: ${headline(item)}: ${item.status?.message ?? ''}`);
  }
};

/** `3 (2 Open, 1 Resolved)`. */
const tally = (items: Iterable<Incident | HealingAction>): string => {
  const all = [...items];
  const counts = [...Map.groupBy(all, stateOf)].map(([key, same]) => `${same.length} ${key}`);
  return all.length === 0 ? '0' : `${all.length} (${counts.join(', ')})`;
};

const report = async (): Promise<void> => {
  const commands = [
    'kubectl get pods,incidents,healingactions -A',
    'kubectl homeostat status -n tutorial',
    'kubectl homeostat doctor',
    ...['leaky', 'crashing'].map((name) => `kubectl homeostat why ${name} -n tutorial`),
    ...[...seen.incidents.keys()].map(
      (name) => `kubectl homeostat explain incident/${name} -n tutorial`,
    ),
  ];
  const name = `report-${time().replaceAll(':', '')}.txt`;
  // The plugin exits with 1 when something needs attention.
  for (const each of commands)
    appendFileSync(join(out, name), `$ ${each}\n${await shell(`${each} 2>&1 || true`)}\n`);
  const logs = 'kubectl logs -n homeostat-system -l app.kubernetes.io/name=homeostat --tail=-1';
  writeFileSync(join(out, 'operator.log'), await shell(`${logs} --prefix 2>&1 || true`));
  const counts = `Incidents: ${tally(seen.incidents.values())}; HealingActions: ${tally(seen.healingactions.values())}`;
  say(`${name}: ${counts}; messages: ${slack.received.length}`);
};

// An interrupt ends the night early, with its report.
const morning = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => morning.abort());

// A busy machine may fail one look at the cluster, which must not end the night.
const complain = (error: unknown): void => say(`cannot read the cluster: ${error}`);

try {
  await setUp();
  const endMs = Date.now() + durationMs(values.for);
  let reportMs = Date.now() + REPORT_MS;
  for (let isOver = false; !isOver;) {
    await sleep(POLL_MS, null, { signal: morning.signal }).catch(() => null);
    isOver = Date.now() >= endMs || morning.signal.aborted;
    await record('incidents', seen.incidents).catch(complain);
    await record('healingactions', seen.healingactions).catch(complain);
    if (!isOver && Date.now() < reportMs) continue;
    reportMs += REPORT_MS;
    await report().catch(complain);
  }
} finally {
  await slack.close();
  await cluster.stop();
}
