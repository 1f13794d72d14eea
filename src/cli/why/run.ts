// SPDX-License-Identifier: Apache-2.0

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { type ActivityRow, type Story, storyOf } from '../../console/timeline/story.ts';
import { noWorkloadText, selectsNothing } from '../../console/views/policy-state.ts';
import { observationsOf } from '../../control/incidents/text/investigation.ts';
import { withClockTimes } from '../../control/incidents/text/time.ts';
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import { parseIncident } from '../../kubernetes/objects/parse-incident.ts';
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';
import { DEFAULT_PLACE, DEFAULT_SINCE } from '../defaults.ts';
import { earlyLeakIn } from '../early-leak.ts';
import { EXIT, Failure } from '../exit.ts';
import { gatherWhy } from '../gather-why.ts';
import { handlingPolicy } from '../handling-policy.ts';
import { KINDS } from '../kinds.ts';
import { askOperator } from '../operator-pages.ts';
import type { Page } from '../page.ts';
import { objectSaid } from '../said.ts';
import type { Asked, Subcommand } from '../subcommand.ts';
import { printObservations } from '../summary.ts';
import { dayOf, timeOfDay } from '../when.ts';
import { findWorkload, inNamespaceOf } from '../workload.ts';

/** Columns before who did something. */
const TIME_WIDTH = '  14:03:09 ! '.length;

const sinceMs = ({ options, now }: Asked): UnixMs => {
  const said = String(options['since'] ?? DEFAULT_SINCE);
  try {
    return now - durationMs(said.replace(/^([0-9.]+)d/, (_, days) => `${24 * Number(days)}h`));
  } catch {
    throw new Failure(EXIT.usage, `--since must be a duration such as 90m, 12h or 2d, not ${said}`);
  }
};

const SIGNS = {
  good: { good: '✓' },
  bad: { bad: '!' },
  asks: { warn: '?' },
  plain: ' ',
} as const;

/** How a story is written. */
interface Style {
  readonly now: UnixMs;
  readonly program: string;
  readonly isWide: boolean;
}

const printActivity = (
  page: Page,
  activity: ActivityRow,
  style: Style & { readonly whoWidth: number },
): void => {
  const { program, isWide, whoWidth } = style;
  const margin = TIME_WIDTH + whoWidth + 2;
  const often = activity.times > 1 ? ` (${activity.times} times)` : '';
  const head = [
    '  ',
    timeOfDay(activity.atMs),
    ' ',
    SIGNS[activity.mark],
    ' ',
    { strong: activity.who },
  ];
  const local = (text: string) => withClockTimes(text, { nowMs: style.now, medium: 'screen' });
  page.beside(margin, head, `${local(activity.did)}${often}`);
  const more = (text: string): void => page.beside(margin, [], { faint: text });
  if (activity.because !== '') more(`because ${local(activity.because)}`);
  if (activity.answer !== undefined) more(`to approve: ${program} ${activity.answer}`);
  if (isWide) more(`see ${activity.see}`);
};

const printStory = (page: Page, { now, activities }: Story, style: Style): void => {
  for (const sentence of now) page.beside(2, [], sentence);
  const whoWidth = Math.max(0, ...activities.map(({ who }) => who.length));
  let day = '';
  for (const activity of activities) {
    const next = dayOf(activity.atMs, style.now);
    if (next !== day) {
      page.line();
      page.line({ strong: next });
    }
    day = next;
    printActivity(page, activity, { ...style, whoWidth });
  }
};

const inJson = ({
  atMs,
  sinceMs: firstMs,
  series,
  answer,
  lane,
  incident,
  isMinor,
  ...activity
}: ActivityRow) => ({
  at: new Date(atMs).toISOString(),
  since: new Date(firstMs).toISOString(),
  ...activity,
});

/** What was checked for the open Incidents. MCP turns `logs` off. */
const investigationsIn = (incidents: readonly unknown[], { options }: Asked) =>
  incidents
    .flatMap((raw) => parseIncident(raw) ?? [])
    .filter(({ status }) => status?.state !== 'Resolved')
    .map(({ metadata, status }) => ({
      incident: metadata.name,
      checked: observationsOf(status?.investigation).map((each) =>
        options['logs'] === false ? { text: each.text } : each,
      ),
    }))
    .filter(({ checked }) => checked.length > 0);

/** Names the policy of each open Incident, and those of the namespace that select nothing, which may be meant for it. */
const policiesNow = async (cluster: Cluster, incidents: readonly KubeObject[]) => {
  const { namespace } = cluster;
  const [own, ofCluster, homes] = await Promise.all([
    cluster.list({ type: KINDS.policies, namespace }),
    cluster.list({ type: KINDS.clusterPolicies }),
    cluster.list({ type: BUILT_IN.namespaces, fieldSelector: `metadata.name=${namespace}` }),
  ]);
  const objects = { policies: [...own.items, ...ofCluster.items], namespaces: homes.items };
  return [
    ...incidents
      .filter((each) => textAt(each, 'status', 'state') !== 'Resolved')
      .flatMap((each) => {
        const policy = handlingPolicy(each, objects);
        return policy === '' ? [] : `Incident ${each.metadata.name} is handled by ${policy}`;
      }),
    ...own.items
      .filter(selectsNothing)
      .map((each) => `HealingPolicy ${each.metadata.name} ${noWorkloadText(each)}`),
  ];
};

export const runWhy: Subcommand['run'] = async (asked) => {
  const fromMs = sinceMs(asked);
  const said = objectSaid(asked.args);
  const here = await asked.cluster();
  const cluster = asked.allNamespaces ? await inNamespaceOf(here, said) : here;
  const workload = await findWorkload(cluster, said);
  const operator = String(asked.options['operator'] ?? DEFAULT_PLACE);
  const [{ kind }, { name }] = [workload.type, workload.object.metadata];
  const query = (path: string) => askOperator(cluster, operator, path);
  const [{ facts, missing }, decisions] = await Promise.all([
    gatherWhy(cluster, workload, { operator, nowMs: asked.now, history: query }),
    query(`/decisions?limit=5000&namespace=${cluster.namespace}&workload=${name}`),
  ]);
  const story = storyOf(facts);
  const now = [
    ...story.now,
    ...(await policiesNow(cluster, facts.incidents)),
    ...earlyLeakIn(decisions.pages, `${kind}/${name}`, { nowMs: asked.now, medium: 'screen' }),
  ];
  const activities = story.activities.filter(({ atMs }) => atMs >= fromMs);
  const older = story.activities.length - activities.length;
  const days = Math.ceil(
    (asked.now - (story.activities.at(-1)?.atMs ?? fromMs)) / durationMs('24h'),
  );
  const title = `${kind} ${name} in ${cluster.namespace}`;
  const investigations = investigationsIn(facts.incidents, asked);
  return {
    data: {
      workload: title,
      now,
      deeds: activities.map(inJson),
      older,
      missing,
      ...(investigations.length > 0 && { investigations }),
    },
    print: (page, isWide) => {
      page.line({ strong: title });
      const shown = activities.filter(({ isMinor }) => isWide || !isMinor);
      const style = { now: asked.now, program: asked.program, isWide };
      printStory(page, { now, activities: shown }, style);
      if (shown.length === 0) page.line('  No changes in this period.');
      if (older > 0) {
        page.line();
        page.line({ faint: `${older} older: --since ${days}d` });
      }
      for (const { incident, checked } of investigations) {
        page.line();
        page.line({ strong: `Checked for Incident ${incident}` });
        printObservations(page, '', checked, 2);
      }
      if (missing.length > 0) page.line();
      for (const each of missing) page.beside(2, [], { warn: `Could not read: ${each}` });
    },
  };
};
