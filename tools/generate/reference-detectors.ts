// SPDX-License-Identifier: Apache-2.0

import type { Detector } from '../../src/analysis/core/detector.ts';
import { DETECTORS } from '../../src/analysis/registry.ts';
import { fieldOf } from '../../src/api/choice.ts';
import { structuralSchema } from '../../src/api/crd-schema.ts';
import { GROUP_TRIGGERS } from '../../src/api/quorum.ts';
import { unavailable } from '../../src/api/unavailable.ts';
import { humanDuration } from '../../src/base/domain/text/duration.ts';
import { detectorFile } from './detector-files.ts';
import type { Generator } from './generator.ts';
import { code, page, table } from './markdown.ts';
import { fieldRows } from './schema-rows.ts';

const INTRO = `A detector turns telemetry into evidence. Each has its own field in \`spec.triggers[]\`, and its
parameters are optional unless they say otherwise. If data is missing or stale, a detector reports \`unknown\`, which means
neither healthy nor failing.`;

const TRIGGER = { policyUid: '', policyNamespace: '', policyName: '', trigger: '' };

const params = (detector: Pick<Detector, 'id' | 'params'>): string => {
  const field = `spec.triggers[].${fieldOf(detector.id)}`;
  const rows = fieldRows(structuralSchema(detector.params, field), field);
  if (rows.length === 0) return `In a policy: \`${field}\`, without parameters.`;
  return [
    `In a policy: \`${field}\`.`,
    table(
      ['Parameter', 'Type', 'Meaning'],
      rows.map(({ path, type, meaning }) => [code(path.slice(field.length + 1)), type, meaning]),
    ),
  ].join('\n\n');
};

const defaults = (detector: Detector): string => {
  const bound = detector.bind({}, TRIGGER);
  const windows = [bound, ...(bound.furtherWindows ?? [])].map(
    ({ windowBuckets, resolutionMs }) => `${windowBuckets} x ${humanDuration(resolutionMs)}`,
  );
  return table(
    ['With default parameters', ''],
    [
      ['Windows that are kept', windows.join(', ')],
      ['Minimum time between two analyses', humanDuration(bound.analysisIntervalMs)],
    ],
  );
};

const section = (detector: Detector): string =>
  [
    `## ${detector.id}`,
    `${detector.title}. Reads ${detector.needs.join(' or ') || 'object state from the API server'}.`,
    params(detector),
    detector.evaluatesWorkloads
      ? 'It evaluates whole workloads: see [detect symptoms](../howto/detect-symptoms.md).'
      : defaults(detector),
    `Source of the algorithm: ${detector.reference}.`,
    `File: [${detectorFile(detector.id)}](../../${detectorFile(detector.id)}).`,
  ].join('\n\n');

const GROUP_INTRO = `These triggers use Homeostat's own probes of a \`quorum\` target, and have no parameters. See
[Watch a quorum](../howto/watch-a-quorum.md).`;

const groupTriggers = (): string =>
  table(
    ['Trigger', 'Fires when'],
    GROUP_TRIGGERS.map((each) => [code(fieldOf(each.id)), each.params.description ?? '']),
  );

/** Generates the page of detectors. */
export const referenceDetectors: Generator = {
  id: 'reference-detectors',
  folder: 'docs/reference',
  suffix: 'detectors.md',
  files: () => {
    const parts = [
      INTRO,
      ...DETECTORS.map(section),
      `## ${unavailable.id}`,
      `${unavailable.params.description} See [outages](outages.md).`,
      params(unavailable),
      '## Triggers for etcd',
      GROUP_INTRO,
      groupTriggers(),
    ];
    return new Map([['detectors.md', page('src/analysis/registry.ts', 'Detectors', parts)]]);
  },
};
