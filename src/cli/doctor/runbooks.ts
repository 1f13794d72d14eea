// SPDX-License-Identifier: Apache-2.0
/** Checks that the operator may run the Jobs of `runbook` steps. The chart grants that only in listed namespaces. */
import { type HealingPolicy, isActingMode } from '../../api/healing-policy.ts';
import { stepsInUse } from '../../api/step-mode.ts';
import { rbac } from '../../operator/rbac.ts';
import type { Check, CheckContext, Finding } from './check.ts';
import { installationOf } from './installation.ts';
import { nameList } from './name-list.ts';
import { isAllowed } from './permissions.ts';
import { policiesWhere } from './policies.ts';

const runbookStepsOf = (policy: Pick<HealingPolicy, 'spec'>) =>
  stepsInUse(policy).filter((step) => 'runbook' in step);

const namesOf = (policies: readonly HealingPolicy[], field: 'name' | 'namespace'): string =>
  nameList([...new Set(policies.map(({ metadata }) => metadata[field]))]);

/** Returns the denied verbs of each watched namespace. */
const deniedIn = async (context: CheckContext, policies: readonly HealingPolicy[]) => {
  const installation = await installationOf(context);
  const needed = rbac.runbook.flatMap((grant) => grant.verbs.map((verb) => ({ grant, verb })));
  const denied = new Map<string, readonly string[]>();
  for (const namespace of new Set(policies.map(({ metadata }) => metadata.namespace))) {
    if (installation.watched.length > 0 && !installation.watched.includes(namespace)) continue;
    const verbs = needed.map(async (each) =>
      (await isAllowed(context, installation, { ...each, namespace })) ? [] : each.verb,
    );
    denied.set(namespace, (await Promise.all(verbs)).flat());
  }
  return denied;
};

export const runbooks: Check = async (context) => {
  const { policies, unexpanded } = await policiesWhere(
    context,
    (each) => runbookStepsOf(each).length,
  );
  const findings = unexpanded.map(
    ({ metadata }): Finding => ({
      state: 'warning',
      says: `the \`runbook\` steps of policy ${metadata.name} were not checked, because the namespaces cannot be listed`,
    }),
  );
  if (policies.length === 0) return findings;
  const denied = await deniedIn(context, policies);
  const { granted = [], lacking = [] } = Object.groupBy(
    policies.filter(({ metadata }) => denied.has(metadata.namespace)),
    ({ metadata }) => (denied.get(metadata.namespace)?.length ? 'lacking' : 'granted'),
  );
  if (granted.length > 0)
    findings.push({ state: 'fine', says: `runbooks may run in ${namesOf(granted, 'namespace')}` });
  if (lacking.length === 0) return findings;
  const isBlocked = ({ spec, cluster }: HealingPolicy): boolean => {
    const wouldRun =
      isActingMode(spec.mode) && runbookStepsOf({ spec }).some(({ mode }) => mode !== 'DryRun');
    // A cluster policy may be meant to run Jobs in only some of its namespaces.
    const runsElsewhere = granted.some((each) => cluster && each.cluster?.uid === cluster.uid);
    return wouldRun && !runsElsewhere;
  };
  const verbs = [...new Set([...denied.values()].flat())].join(' or ');
  const says = `the operator may not ${verbs} jobs.batch in ${namesOf(lacking, 'namespace')}, which the \`runbook\` steps of policy ${namesOf(lacking, 'name')} need: add each namespace to the chart value \`runbooks.namespaces\``;
  return [...findings, { state: lacking.some(isBlocked) ? 'problem' : 'warning', says }];
};
