// SPDX-License-Identifier: Apache-2.0
/** The output of `verify` as SARIF 2.1.0, which code scanning shows next to the lines of a pull request. */
import { isAbsolute, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { VERSION } from '../../base/version.ts';
import { objectText, RULES } from '../../control/verify/finding.ts';
import type { Place } from './documents.ts';
import { generalGaps, type LocatedFinding, type Result, type Strictness } from './result.ts';

const DESCRIPTIONS = {
  Invalid: 'The API server would reject the object, or it can have no effect.',
  Inconclusive:
    'A search ended at its limit, a rule selects none of the workloads, or a value cannot be read.',
  ...RULES,
};

const uriOf = (file: string): string => {
  if (file === '-') return 'stdin';
  return isAbsolute(file)
    ? pathToFileURL(file).href
    : file.split(sep).map(encodeURIComponent).join('/');
};

const locationOf = ({ file, line, object }: Place & { readonly object: string }) => ({
  ...(line > 0 && {
    physicalLocation: { artifactLocation: { uri: uriOf(file) }, region: { startLine: line } },
  }),
  ...(object !== '' && { logicalLocations: [{ fullyQualifiedName: object, kind: 'resource' }] }),
});

/** Few viewers show code flows, so the message carries the counterexample. */
const textOf = ({ message, counterexample, fix }: LocatedFinding): string => {
  const { steps = [], loopStart } = counterexample ?? {};
  return [
    message,
    ...steps.map(({ actor, event }, index) => `${index + 1}. ${actor}: ${event}`),
    ...(loopStart === undefined ? [] : [`Back to step ${loopStart + 1}.`]),
    ...(fix === undefined ? [] : [`Fix: ${fix.description}`]),
  ].join('\n');
};

/**
 * Converts the result.
 * @param placeOf finds a workload by its kind and name
 * @param first where to report what concerns the whole input: code scanning rejects a result without a location
 */
export const sarifOf = (
  result: Result,
  { isStrict, areGapsAccepted }: Strictness,
  placeOf: (object: string) => Place,
  first: Place,
): unknown => {
  const { faults, findings, workloads, unchecked } = result;
  const warning = isStrict ? 'error' : 'warning';
  const inconclusive = (text: string, at: Place & { readonly object: string }) => ({
    ruleId: 'Inconclusive',
    level: areGapsAccepted ? 'note' : warning,
    message: { text },
    locations: [locationOf(at)],
  });
  const results = [
    ...faults.map((fault) => ({
      ruleId: 'Invalid',
      level: 'error',
      message: { text: fault.message },
      locations: [locationOf(fault)],
    })),
    ...findings.map((finding) => ({
      ruleId: finding.rule,
      level: finding.level === 'note' ? 'note' : warning,
      message: { text: textOf(finding) },
      locations: [locationOf(finding)],
      relatedLocations: (finding.fix?.edits ?? []).map((edit, id) => ({
        id,
        ...locationOf(edit),
        message: { text: finding.fix?.description },
      })),
    })),
    ...workloads
      .filter(({ isCutShort }) => isCutShort)
      .map(({ workload, bounds }) => {
        const object = objectText(workload);
        return inconclusive(`${object}: ${bounds}`, { ...placeOf(object), object });
      }),
    ...unchecked.map((each) =>
      inconclusive(`${each.object} was not checked: ${each.message}`, each),
    ),
    ...generalGaps(result).map((text) => inconclusive(text, { ...first, object: '' })),
  ];
  const rules = Object.entries(DESCRIPTIONS).map(([id, text]) => ({
    id,
    shortDescription: { text },
  }));
  return {
    $schema: 'https://json.schemastore.org/sarif-2.1.0.json',
    version: '2.1.0',
    runs: [{ tool: { driver: { name: 'homeostat', version: VERSION, rules } }, results }],
  };
};
