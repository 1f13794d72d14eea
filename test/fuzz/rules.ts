// SPDX-License-Identifier: Apache-2.0
/** CEL rules: a value, made larger again and again, and then used. `#` stands for the value. */
import * as fc from 'fast-check';
import { anyPattern } from './patterns.ts';

const CONTAINER = 'web.spec.template.spec.containers[0]';
const NOTE = "workload.metadata.annotations['note']";

/** Lists of one element, which `map` can make larger step by step, with the ways to do so. */
const GROWTH: readonly (readonly [seeds: readonly string[], steps: readonly string[]])[] = [
  [
    ['[1]', 'pods', `${CONTAINER}.env`, `${CONTAINER}.args`, '[now]'],
    [
      'a + a',
      'a + a + a',
      '[a, a]',
      '[{1: a, 2: a}]',
      'dyn(a).map(b, a)',
      'dyn(a + a)',
      'dyn([a, a])',
    ],
  ],
  [
    ["'ab'", "''", "'1'", NOTE, `${CONTAINER}.env[0].value`, `${CONTAINER}.env[0].name`],
    [
      'a + a',
      'string(dyn(a + a))',
      "a.replace('', a)",
      "a.replace('', '', 9000000000000000000)",
      "a.split('').join(a)",
      "'%x'.format([a])",
      "'%s'.format([[a, a]])",
      'strings.quote(a)',
      'string(bytes(a) + bytes(a))',
      'a.upperAscii() + a',
      'a.substring(1)',
    ],
  ],
  [
    ['web', 'web.metadata.annotations', 'workload', 'dyn(workload).metadata', '{1: 2}'],
    [
      '{1: a, 2: a}',
      'dyn({1: a, 2: a})',
      'dyn(a).map(k, k)',
      'dyn(a).map(k, dyn(a)[k])',
      "'%s'.format([a])",
    ],
  ],
];

const grown = fc.oneof(
  ...GROWTH.map(([seeds, steps]) => {
    const times = fc.constantFrom(0, 1, 3, 8, 14, 17, 23, 40);
    const run = fc
      .tuple(fc.constantFrom(...steps), times)
      .map(([step, count]) => `.map(a, ${step})`.repeat(count));
    return fc
      .tuple(fc.constantFrom(...seeds), fc.array(run, { minLength: 1, maxLength: 2 }))
      .map(([seed, runs]) => `[${seed}]${runs.join('')}`);
  }),
);

const USES = [
  '#.all(b, b != 0)',
  '#.exists_one(b, b == #)',
  '#.all(b, b in #)',
  '#.all(b, int(b) > 0)',
  '# == 0',
  '[#] != [# + #]',
  'size(#) < 0',
  '#.join() == ""',
  '"%s".format([#]) == ""',
  'double(# + "x") > 0.0',
  'int(#) > 0',
  'uint(#) > 0u',
  'bool(#)',
  '#',
  'quantity(#) > 0.0',
  'timestamp(#) < now',
  'duration(#) < duration("1s")',
  'now.getHours(#) > 0',
  '# < #',
  '#.lastIndexOf(#.substring(size(#) / 2) + "x") > 0',
  '#.lowerAscii() == ""',
  '#.trim() == ""',
  '{#: 1, #: 2} == {}',
  '{"k": 1}[#] > 0',
  'workload.metadata.labels[#] == ""',
  '#.x == 1',
  '"%.2f".format([1.5]) == #',
  '"%z".format([#]) == ""',
  '#.format([]) == ""',
  '#.charAt(0) == ""',
];

const use = fc.oneof(
  { weight: 5, arbitrary: fc.constantFrom(...USES) },
  { weight: 1, arbitrary: anyPattern.map((pattern) => `#.matches(r'${pattern}')`) },
);

const TEN = '[0,1,2,3,4,5,6,7,8,9]';

/** An expression over `pods`, `workload`, `now` and the Deployment `web`. */
export const rule = fc.oneof(
  {
    weight: 5,
    arbitrary: fc
      .tuple(grown, use, fc.constantFrom('all', 'exists'), fc.constantFrom(0, 0, 1, 3))
      .map(([list, used, macro, depth]) => {
        const body = `${`${TEN}.${macro}(i, `.repeat(depth)}${used.replaceAll('#', 'dyn(a)')}`;
        return `${list}.${macro}(a, ${body}${')'.repeat(depth + 1)}`;
      }),
  },
  // A list that is cheap to make and expensive to go through.
  {
    weight: 1,
    arbitrary: fc
      .tuple(
        fc.constantFrom('[1]', 'pods'),
        fc.integer({ min: 10, max: 30 }),
        fc.constantFrom('all', 'exists', 'exists_one'),
      )
      .map(
        ([seed, times, macro]) =>
          `[${seed}]${'.map(a, a + a)'.repeat(times)}.all(a, dyn(a).${macro}(b, b != 0))`,
      ),
  },
  // Two values that are equal, but not the same.
  { weight: 1, arbitrary: grown.map((list) => `${list} == ${list}`) },
);

/** Text that is seldom a rule, for the parser and the checker. */
export const nonsense = fc
  .array(
    fc.tuple(
      fc.constantFrom(
        '(',
        ')',
        '[',
        ']',
        '{1:',
        '}',
        'a',
        '.b',
        'f()',
        '+',
        '?a:',
        '!',
        '-',
        "'",
        '"""',
        '\\',
        '//',
        '1e',
        'pods.all(p,',
      ),
      fc.constantFrom(1, 1, 1, 2, 23, 400),
    ),
    { minLength: 1, maxLength: 6 },
  )
  .map((runs) =>
    runs
      .map(([token, times]) => token.repeat(times))
      .join('')
      .slice(0, 2_048),
  );

/** A rule that only matches a long text. */
export const matching = anyPattern.map((pattern) => `${NOTE}.matches(r'${pattern}')`);
