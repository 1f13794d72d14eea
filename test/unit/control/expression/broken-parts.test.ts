// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { brokenParts } from '../../../../src/control/expression/broken-parts.ts';
import { compile } from '../../../../src/control/expression/expression.ts';
import { Missing } from '../../../../src/control/expression/outcome.ts';

const element = {
  kind: 'object',
  name: 'Pod',
  fields: { ready: { kind: 'bool' }, restarts: { kind: 'int' } },
} as const;
const values = {
  pods: [
    { ready: false, restarts: 1 },
    { ready: true, restarts: 7 },
    { ready: false, restarts: 9 },
  ],
  load: 0.5,
  lost: new Missing('load of yesterday'),
};

const partsOf = (text: string): readonly string[] | null => {
  const { program, faults } = compile(text, {
    pods: { kind: 'list', element, maxItems: 100 },
    load: { kind: 'double' },
    lost: { kind: 'double' },
  });
  if (program === undefined) throw new Error(faults[0]?.message);
  return brokenParts(program, values);
};

describe('brokenParts', () => {
  it.each<readonly [string, readonly string[] | null]>([
    ['load < 0.1', ['load < 0.1: 0.5, 0.1']],
    ['load < 0.9', null],
    ['load < 0.1 && pods.size() == 3', ['load < 0.1: 0.5, 0.1']],
    ['load < 0.1 || pods.size() > 3', ['load < 0.1: 0.5, 0.1', 'pods.size() > 3: 3, 3']],
    ['pods.all(p, p.ready)', ['p.ready: false', 'p.ready: false']],
    ['!pods.exists(p, p.restarts > 5)', ['p.restarts > 5: 7, 5', 'p.restarts > 5: 9, 5']],
    // Nobody is further from ready than all.
    ['pods.exists(p, p.restarts > 10)', ['pods.exists(p, p.restarts > 10)']],
    ['pods.all(p, p.ready) == true', ['p.ready: false', 'p.ready: false']],
    ['load < 0.1 ? true : pods.size() > 3', ['load < 0.1: 0.5, 0.1', 'pods.size() > 3: 3, 3']],
    ['pods.size() in [4, 5]', ['pods.size() in [4, 5]: 3']],
    ['lost < 0.1', null],
    ['lost < 0.1 && load < 0.1', ['load < 0.1: 0.5, 0.1']],
  ])('of %s are %j', (text, parts) => {
    expect(partsOf(text)).toEqual(parts);
  });

  it('are not listed where they are very many', () => {
    const pods = Array.from({ length: 5_000 }, () => ({ ready: false, restarts: 0 }));
    const { program } = compile('pods.all(p, p.ready)', {
      pods: { kind: 'list', element, maxItems: 5_000 },
    });
    expect(program && brokenParts(program, { pods })).toBe(null);
    expect(program && brokenParts(program, { pods: pods.slice(0, 900) })).toHaveLength(900);
  });

  it.each([
    'pods.all(p, p.ready) == (load < 0.9)',
    'pods.exists_one(p, p.restarts > 5)',
    'pods.filter(p, p.ready) == pods',
    '!(7 in pods.map(p, p.restarts))',
  ])('are not told of %s, which may get worse unseen', (text) => {
    expect(partsOf(text)).toBe(null);
  });
});
