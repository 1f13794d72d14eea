// SPDX-License-Identifier: Apache-2.0
import { stringify } from 'yaml';
import {
  admissionPlace,
  admissionSpecs,
  permissionPolicies,
  proposerPolicy,
} from '../../src/control/change/approval/admission-policy.ts';
import { waiverPolicy } from '../../src/control/change/approval/waiver-policy.ts';
import { LEASE_NAME, OPERATOR_NAMESPACE } from '../../src/operator/rbac.ts';
import type { Generator } from './generator.ts';

const HEADER =
  '# Generated from src/control/change/approval/admission-policy.ts by `npm run gen`; do not edit, nor change what is\n# installed: no approval counts when anything differs.\n';

const specYaml = (spec: object): string => HEADER + stringify(spec, { lineWidth: 0 });

/** Generates the specs of the admission policy that proves who approves, for the chart to fill in its names. */
export const chartApprovals: Generator = {
  id: 'chart-approvals',
  folder: 'charts/homeostat/files',
  suffix: '-spec.yaml',
  files: () => {
    const place = admissionPlace(OPERATOR_NAMESPACE, LEASE_NAME);
    const { policy, binding } = admissionSpecs(place);
    const { first, more } = permissionPolicies(place);
    return new Map([
      ['approvals-binding-spec.yaml', specYaml(binding)],
      ['approvals-policy-spec.yaml', specYaml(policy)],
      ['proposals-binding-spec.yaml', specYaml(proposerPolicy(place).specs.binding)],
      ['proposals-policy-spec.yaml', specYaml(proposerPolicy(place).specs.policy)],
      ['revert-binding-spec.yaml', specYaml(first.specs.binding)],
      ['revert-policy-spec.yaml', specYaml(first.specs.policy)],
      ['revert-more-binding-spec.yaml', specYaml(more.specs.binding)],
      ['revert-more-policy-spec.yaml', specYaml(more.specs.policy)],
      ['waivers-binding-spec.yaml', specYaml(waiverPolicy(place).specs.binding)],
      ['waivers-policy-spec.yaml', specYaml(waiverPolicy(place).specs.policy)],
    ]);
  },
};
