// SPDX-License-Identifier: Apache-2.0
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import { rbac } from '../../operator/rbac.ts';
import type { Check, Finding } from './check.ts';
import { installationOf } from './installation.ts';
import { isAllowed } from './permissions.ts';
import { allPolicies } from './policies.ts';

/** A `runbook` step needs a permission that the chart grants only in listed namespaces. */
export const runbooks: Check = async (patient) => {
  const policies = (await allPolicies(patient)).policies.filter((each) =>
    listAt(each, 'spec', 'actions').some(
      (step) => at(step, 'runbook') && at(step, 'mode') !== 'Observe',
    ),
  );
  const findings = [...Map.groupBy(policies, ({ metadata }) => metadata.namespace)].map(
    async ([namespace, own]): Promise<Finding> => {
      const steps = `the \`runbook\` steps of policy ${own.map(({ metadata }) => metadata.name).join(', ')}`;
      if (namespace === undefined)
        return {
          state: 'warning',
          says: `${steps} run only in the namespaces of the chart value \`runbooks.namespaces\`, which were not checked`,
        };
      const installation = await installationOf(patient);
      for (const grant of rbac.runbook)
        for (const verb of grant.verbs.toReversed()) {
          if (await isAllowed(patient, installation, { grant, verb, namespace })) continue;
          const acts = own.some((each) =>
            ['Approve', 'Auto'].includes(String(at(each, 'spec', 'mode'))),
          );
          return {
            state: acts ? 'problem' : 'warning',
            says: `the operator may not ${verb} jobs.batch in ${namespace}, which ${steps} need: add ${namespace} to the chart value \`runbooks.namespaces\``,
          };
        }
      return { state: 'fine', says: `runbooks may run in ${namespace}` };
    },
  );
  return Promise.all(findings);
};
