// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { mapOf, ruled } from '../../api/rule.ts';

const text = z.string().min(1).max(253);
const fields = z
  .object({
    names: z
      .array(text)
      .min(1)
      .max(32)
      .meta({ 'x-kubernetes-list-type': 'atomic' })
      .optional()
      .describe(
        'Names of the alerts that count. One of these that names only the namespace counts for every target, and a rule then asks unless the policy names its one target. Defaults to all alerts that name the workload, one of its pods or its Service.',
      ),
    severities: z
      .array(text)
      .min(1)
      .max(8)
      .meta({ 'x-kubernetes-list-type': 'atomic' })
      .optional()
      .describe(
        'Values of the label `severity` that count. Defaults to any if `names` is set, otherwise to all but `info` and `none`.',
      ),
    matchLabels: mapOf(z.string().max(253), z.string().max(253), 16)
      .optional()
      .describe('Labels that an alert must have, such as `queue: orders`.'),
    workloadLabel: text
      .optional()
      .describe(
        'The label whose value is the name of the workload, such as `consumergroup`. It takes the place of `pod`, `service` and `deployment`.',
      ),
    about: z
      .enum(['Target', 'Backend'])
      .optional()
      .describe(
        "Lets a rule act without approval on the series of another program. Target: every alert that matches is about the policy's one target, even with the `pod` of a broker or an exporter. Backend: an alert on a proxy's series is about the workload behind the route.",
      ),
    reportOnly: z
      .boolean()
      .optional()
      .describe(
        'If true, an alert is listed in the Incident of its workload, and opens one only if there is none. No diagnosis or action depends on it, not even a rule. Without Alertmanager the trigger does nothing. Defaults to false.',
      ),
  })
  .describe('Watches for alerts in Alertmanager. Needs the chart value `alertmanager.url`.');

export const alertParams = ruled(fields, {
  cel: "!has(self.about) || self.about != 'Target' || (has(self.names) && !has(self.workloadLabel))",
  holds: ({ about, names, workloadLabel }) =>
    about !== 'Target' || (names !== undefined && workloadLabel === undefined),
  message:
    'must have `names` and no `workloadLabel` for `about: Target`: list the alerts that are about the target',
});

/** The operator adds whether the policy has one target, and names it by `resourceName`. */
export const boundParams = fields.extend({ isOnlyTarget: z.boolean().optional() });

export type AlertParams = z.output<typeof boundParams>;
