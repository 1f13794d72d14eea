// SPDX-License-Identifier: Apache-2.0
import { NO_EFFECT } from '../../src/cli/doctor/no-effect.ts';
import type { Generator } from './generator.ts';
import { code, page, table } from './markdown.ts';

const INTRO = `These names are accepted, but have no effect, whatever their value. You can remove them.
\`kubectl homeostat doctor\` names the policy fields and flags that you use. It reads no Secret or ConfigMap, so look for the others yourself.`;

const PLACES: Record<keyof typeof NO_EFFECT, { readonly where: string; readonly prefix?: string }> =
  {
    policy: { where: 'Policy', prefix: 'spec.' },
    flag: { where: 'Flag of the operator', prefix: '--' },
    value: { where: 'Chart value' },
    receiver: { where: 'Notification receiver' },
    annotation: { where: 'Annotation of a ConfigMap' },
  };

/** Generates the page of the settings that have no effect. */
export const referenceNoEffect: Generator = {
  id: 'reference-no-effect',
  folder: 'docs/reference',
  suffix: 'no-effect.md',
  files: () => {
    const rows = Object.entries(NO_EFFECT).flatMap(([place, names]) => {
      const { where, prefix = '' } = PLACES[place as keyof typeof NO_EFFECT];
      return Object.entries(names).map(([name, instead]) => [where, code(prefix + name), instead]);
    });
    const parts = [INTRO, table(['Where', 'Name', 'What happens instead'], rows)];
    const text = page('src/cli/doctor/no-effect.ts', 'Settings without effect', parts);
    return new Map([['no-effect.md', text]]);
  },
};
