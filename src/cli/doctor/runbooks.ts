// SPDX-License-Identifier: Apache-2.0
import { type HealingPolicy, isActingMode } from '../../api/healing-policy.ts';
import { stepsInUse } from '../../api/step-mode.ts';
import { rbac } from '../../operator/rbac.ts';
import type { Check, Finding, Patient } from './check.ts';
import { installationOf } from './installation.ts';
import { isAllowed } from './permissions.ts';
import { policiesWhere } from './policies.ts';

const MAX_NAMED = 5;

const stepsOf = (policy: Pick<HealingPolicy, 'spec'>) =>
  stepsInUse(policy).filter((step) => 'runbook' in step);

const namesOf = (policies: readonly HealingPolicy[], field: 'name' | 'namespace'): string => {
  const all = [...new Set(policies.map(({ metadata }) => metadata[field]))];
  const more = all.length > MAX_NAMED ? ` and ${all.length - MAX_NAMED} more` : '';
  return `${all.slice(0, MAX_NAMED).join(', ')}${more}`;
};

/** Returns the denied verbs of each watched namespace. */
const deniedIn = async (patient: Patient, policies: readonly HealingPolicy[]) => {
  const installation = await installationOf(patient);
  const needed = rbac.runbook.flatMap((grant) => grant.verbs.map((verb) => ({ grant, verb })));
  const denied = new Map<string, readonly string[]>();
  for (const namespace of new Set(policies.map(({ metadata }) => metadata.namespace))) {
    if (installation.watched.length > 0 && !installation.watched.includes(namespace)) continue;
    const verbs = needed.map(async (each) =>
      (await isAllowed(patient, installation, { ...each, namespace })) ? [] : each.verb,
    );
    denied.set(namespace, (await Promise.all(verbs)).flat());
  }
  return denied;
};

/** A `runbook` step needs a permission that the chart grants only in listed namespaces. */
export const runbooks: Check = async (patient) => {
  const { policies, unexpanded } = await policiesWhere(patient, (each) => stepsOf(each).length);
  const findings = unexpanded.map(
    ({ metadata }): Finding => ({
      state: 'warning',
      says: `the \`runbook\` steps of policy ${metadata.name} were not checked, because the namespaces cannot be listed`,
    }),
  );
  if (policies.length === 0) return findings;
  const denied = await deniedIn(patient, policies);
  const { granted = [], lacking = [] } = Object.groupBy(
    policies.filter(({ metadata }) => denied.has(metadata.namespace)),
    ({ metadata }) => (denied.get(metadata.namespace)?.length ? 'lacking' : 'granted'),
  );
  if (granted.length > 0)
    findings.push({ state: 'fine', says: `runbooks may run in ${namesOf(granted, 'namespace')}` });
  if (lacking.length === 0) return findings;
  // A cluster policy may be meant to run Jobs in only some of its namespaces.
  const isBlocked = ({ spec, cluster }: HealingPolicy): boolean =>
    isActingMode(spec.mode) &&
    stepsOf({ spec }).some(({ mode }) => mode !== 'DryRun') &&
    !granted.some((each) => cluster && each.cluster?.uid === cluster.uid);
  const verbs = [...new Set([...denied.values()].flat())].join(' or ');
  const says = `the operator may not ${verbs} jobs.batch in ${namesOf(lacking, 'namespace')}, which the \`runbook\` steps of policy ${namesOf(lacking, 'name')} need: add each namespace to the chart value \`runbooks.namespaces\``;
  return [...findings, { state: lacking.some(isBlocked) ? 'problem' : 'warning', says }];
};
