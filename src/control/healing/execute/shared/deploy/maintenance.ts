// SPDX-License-Identifier: Apache-2.0
/** A maintenance mode fails requests on purpose, often so that nothing writes while data is moved. Pure. */

import { at, listAt, textAt, textsAt } from '../../../../../kubernetes/objects/raw-json.ts';
import {
  type Reference,
  referenceKey,
} from '../../../../../kubernetes/objects/template-references.ts';
import type { Templates } from '../../../diagnose/release/undo.ts';
import { onlyOfPrevious } from './dependencies.ts';

const SWITCH = /(^|[._/-])maintenance([._-]?(mode|page|enabled?|active|on))*$/i;
const OFF = /^(false|off|no|0|disabled)$/i;
const MAX_NAME = 63;

/** Takes the name of a variable, key or flag, or a path that ends with one. */
export const isMaintenanceSwitch = (name: string): boolean =>
  SWITCH.test(name.replace(/^-D|(?<=[a-z])(?=M)/g, '_'));

/** Finds `--maintenance`, `MODE=maintenance` or `maintenance: true`, but not `maintenance: false`. */
export const switchesIn = (text: string): number =>
  text
    .split(/[^\w./-]+/)
    .filter((word, index, all) => isMaintenanceSwitch(word) && !OFF.test(all[index + 1] ?? ''))
    .length;

/** The ConfigMaps that only one of the templates has, such as those with a hash in their name. */
export const exchangedConfigMaps = ({ from, to }: Templates): readonly Reference[] =>
  [...onlyOfPrevious({ from, to }), ...onlyOfPrevious({ from: to, to: from })].filter(
    ({ kind, key }) => kind === 'ConfigMap' && key === undefined,
  );

const settingsOf = (template: unknown, other: unknown, objects: unknown) => [
  ...Object.entries(textsAt(template, 'metadata', 'annotations')),
  ...['initContainers', 'containers']
    .flatMap((list) => listAt(template, 'spec', list))
    .flatMap((each) => [
      ['the image', textAt(each, 'image')] as const,
      [
        'the command line',
        [...listAt(each, 'command'), ...listAt(each, 'args')].join(' '),
      ] as const,
      ...listAt(each, 'env').map(
        (one) => [textAt(one, 'name'), at(one, 'valueFrom') ? 'on' : textAt(one, 'value')] as const,
      ),
    ]),
  ...onlyOfPrevious({ from: other, to: template }).flatMap((each) => [
    [`${each.kind} ${each.name}`, each.key ?? 'on'] as const,
    ...Object.entries(textsAt(objects, referenceKey(each), 'data')),
  ]),
];

/**
 * Names a setting by which only one of two templates is in maintenance.
 * @param objects the {@link exchangedConfigMaps} that could be read, by their keys
 */
export const maintenanceSwitch = (
  { from, to }: Templates,
  objects: unknown,
): string | undefined => {
  const counts = new Map<string, number>();
  for (const [template, other, sign] of [
    [from, to, 1],
    [to, from, -1],
  ] as const)
    for (const [name, value] of settingsOf(template, other, objects))
      counts.set(name, (counts.get(name) ?? 0) + sign * switchesIn(`${name}=${value || 'off'}`));
  return [...counts].find(([, count]) => count !== 0)?.[0].slice(0, MAX_NAME);
};
