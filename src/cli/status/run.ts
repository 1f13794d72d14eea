// SPDX-License-Identifier: Apache-2.0

import {
  conditionOf,
  holders,
  idleRulesOf,
  modeOf,
  neededToAct,
  problemOf,
} from '../../console/views/policy-state.ts';
import { dueMs, urgencyText } from '../../control/incidents/text/action.ts';
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import {
  type ApprovalRequest,
  decisionArguments,
  isApprovedButDelayed,
} from '../../kubernetes/objects/approval-request.ts';
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import { expectNamespace } from '../cluster.ts';
import { DEFAULT_PLACE } from '../defaults.ts';
import { EXIT } from '../exit.ts';
import { KINDS } from '../kinds.ts';
import { printOpenIncidents, printWarnings, requestTitle } from '../open-incidents.ts';
import {
  leaderlessShards,
  type OperatorState,
  operatorSentence,
  operatorState,
} from '../operator-state.ts';
import type { Page, Span } from '../page.ts';
import { pendingIn } from '../pending.ts';
import type { Asked, Subcommand } from '../subcommand.ts';
import { printEarlyLeaks, printStates, readStates } from '../workload-states.ts';

const policyRow = (policy: KubeObject): readonly Span[] => {
  const trouble = problemOf(policy) || idleRulesOf(policy);
  return [
    policy.metadata.namespace ?? '(cluster)',
    policy.metadata.name,
    modeOf(policy),
    textAt(policy, 'status', 'lastAction', 'phase') || '-',
    trouble === '' ? { good: 'active' } : { warn: trouble },
  ];
};

const requestRow = (request: ApprovalRequest, { program, now }: Asked): readonly Span[] => [
  urgencyText(request, { nowMs: now, medium: 'screen' }),
  `${program} ${decisionArguments(request)}`,
  request.what,
];

const printOperator = (page: Page, state: OperatorState, place: string, program: string): void => {
  const sentence = operatorSentence(state, place);
  page.line(state.leader === '' ? { bad: sentence } : sentence);
  if (state.leader === '' && state.missing === '') {
    page.line(`To see what is missing: ${program} doctor`);
  }
};

const printSection = (
  page: Page,
  title: string,
  names: readonly string[],
  rows: readonly (readonly Span[])[],
): void => {
  if (rows.length === 0) return;
  page.line();
  page.line({ strong: title });
  page.table(names, rows);
};

export const runStatus: Subcommand['run'] = async (asked) => {
  const cluster = await asked.cluster();
  const place = String(asked.options['operator'] ?? DEFAULT_PLACE);
  const scope = asked.allNamespaces ? {} : { namespace: cluster.namespace };
  const [operator, policies, clusterPolicies, pending, incidents, namespaces] = await Promise.all([
    operatorState(cluster, place),
    cluster.list({ type: KINDS.policies, ...scope }),
    cluster.list({ type: KINDS.clusterPolicies }),
    pendingIn(cluster, scope),
    cluster.list({ type: KINDS.incidents, ...scope }),
    cluster.list({ type: BUILT_IN.namespaces }),
  ]);
  const { actions } = pending;
  // The Incident of a delayed action says what it waits for.
  const waiting = actions.items.filter((each) => !isApprovedButDelayed(each));
  const requests = pending.requests.filter(
    ({ kind, uid }) =>
      kind !== 'healingaction' || waiting.some(({ metadata }) => metadata.uid === uid),
  );
  const open = incidents.items.filter((each) => textAt(each, 'status', 'state') !== 'Resolved');
  const frozen = namespaces.items.flatMap((object) => {
    const { name } = object.metadata;
    const isMeant = asked.allNamespaces || name === cluster.namespace || name === place;
    const by = isMeant ? holders({ type: BUILT_IN.namespaces, object }) : [];
    return by.map((each) => ({ name, by: each }));
  });
  if (!asked.allNamespaces && policies.items.length === 0) await expectNamespace(cluster);
  const all = [...clusterPolicies.items, ...policies.items];
  const missing = [policies, actions, incidents].map((each) => each.missing).filter(Boolean);
  // Without them, the text still has what the Incidents have counted.
  const history =
    open.length === 0 ? actions : await cluster.list({ type: KINDS.actions, ...scope });
  const states = await readStates(cluster, {
    scope,
    incidents,
    actions: history,
    place,
    leader: operator.shards?.find((each) => each.leader !== '')?.leader ?? operator.leader,
    leaderless: leaderlessShards(operator),
    nowMs: asked.now,
  });
  const needsPerson =
    requests.length > 0 ||
    missing.length > 0 ||
    all.some((each) => textAt(conditionOf(each, 'Scaling'), 'reason') === 'NotApproved') ||
    all.some((each) =>
      [
        'NotApproved',
        'NoMajority',
        'NoPrimary',
        'WritesRefused',
        'DataLost',
        'TwoPrimaries',
        'NoSafeHandover',
        'FailoverNotReady',
      ].includes(textAt(conditionOf(each, 'QuorumHealthy'), 'reason')),
    ) ||
    operator.leader === '' ||
    open.some((each) => textAt(each, 'status', 'state') === 'Escalated');
  return {
    data: {
      operator,
      frozen,
      waiting,
      requests,
      incidents: open,
      policies: all,
      ...states,
      missing,
    },
    code: needsPerson ? EXIT.finding : EXIT.fine,
    print: (page, isWide) => {
      printOperator(page, operator, place, asked.program);
      for (const { name, by } of frozen) {
        page.line({
          warn: `${name === place ? 'everything is' : `namespace ${name} is`} paused (${by})`,
        });
      }
      printSection(
        page,
        'Waiting for approval',
        ['DEADLINE', 'TO APPROVE', 'WHAT'],
        requests
          .toSorted((a, b) => dueMs(a) - dueMs(b))
          .map((each) => requestRow({ ...each, what: requestTitle(each, waiting) }, asked)),
      );
      const objects = { actions: history.items, policies: all, namespaces: namespaces.items };
      printWarnings(page, waiting, objects, asked);
      printOpenIncidents(page, { open, isWide, ...objects }, asked);
      printStates(page, states, isWide);
      printEarlyLeaks(page, states, open, asked.program);
      printSection(
        page,
        'Policies',
        ['NAMESPACE', 'NAME', 'MODE', 'LAST ACTION', 'STATE'],
        all.map(policyRow),
      );
      for (const each of all.filter(neededToAct))
        page.beside(2, [], { faint: `${each.metadata.name}: ${neededToAct(each)}` });
      if (all.length === 0 && policies.missing === '') {
        const { program, allNamespaces } = asked;
        page.line(
          allNamespaces
            ? 'There are no policies: nothing is watched.'
            : `There are no policies in ${cluster.namespace}: nothing is watched there. All namespaces: ${program} status -A`,
        );
      }
      for (const each of missing) page.line({ warn: `Could not read: ${each}` });
    },
  };
};
