// SPDX-License-Identifier: Apache-2.0
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import { PLANTED_FAULTS } from '../../fixtures/planted-faults.ts';
import {
  deployment,
  hpa,
  invariant,
  pdb,
  policy as policyFor,
  type Raw,
  withMetadata,
} from '../../fixtures/verified-objects.ts';
import { CannedTransport, say } from './canned-cluster.ts';

const here = import.meta.dirname;
const root = join(here, '../../..');
const faulty = relative(process.cwd(), join(here, 'testdata/faulty'));
const nobody = new CannedTransport([], [{ path: /./, code: 0, message: 'asked a cluster' }]);

const ALLOW_ABSENT = ['--strict', '--allow-absent-workloads'];

const verifyText = async (text: string, ...others: readonly string[]) => {
  const folder = await mkdtemp(join(tmpdir(), 'homeostat-verify-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, 'a.yaml'), text);
  return say(nobody, ['verify', join(folder, 'a.yaml'), ...others], { columns: null });
};

const policy = (more = '', kind = 'HealingPolicy', name = 'a'): string => `---
apiVersion: homeostat.dev/v1alpha1
kind: ${kind}
metadata: { name: ${name} }
spec:
  mode: Auto
  targets: [{ name: all, kind: Deployment, selector: {} }]
  triggers: [{ name: leak, memoryLeak: {} }]
  actions: [{ name: restart, restart: {} }]
  ${more}
`;

const clusterPolicies = (...labels: readonly string[]): string =>
  labels
    .map((each, i) =>
      policy(`namespaceSelector: { matchLabels: { ${each} } }`, 'ClusterHealingPolicy', `p${i}`),
    )
    .join('');

describe('verify, of text that was pasted or saved by another program', () => {
  const faultsOf = async (text: string): Promise<unknown> =>
    JSON.parse((await verifyText(text, '-ojson')).out).faults;

  it.each([
    ['a no-break space behind a key', policy().replace('mode: ', 'mode:\u00a0'), 6, 'U+00A0'],
    ['no-break spaces behind all keys', policy().replaceAll(': ', ':\u00a0'), 2, 'U+00A0'],
    ['no-break spaces that indent', policy().replaceAll('\n  ', '\n\u00a0\u00a0'), 6, 'U+00A0'],
    ['one behind a value', policy().replace('Auto', 'Auto\u00a0'), 6, 'U+00A0'],
    ['one behind the kind', policy('', 'HealingPolicy\u00a0'), 3, 'U+00A0'],
    ['a zero-width space in a key', policy().replace('mode', 'mo\u200bde'), 6, 'U+200B'],
    ['typographic quotes', policy().replace('Auto', '“Auto”'), 6, 'U+201C'],
    ['a dash for a hyphen', policy('pauseRequests:\n    – ops'), 11, 'U+2013'],
    ['a full-width colon', policy().replace('mode: ', 'mode：'), 6, 'U+FF1A'],
    ['a code fence', `\`\`\`yaml${policy().slice(3)}\`\`\`\n`, 1, 'code fence'],
    ['the end of a code fence', `${policy()}\`\`\`\n`, 11, 'code fence'],
    [
      'documents that kubectl skips',
      clusterPolicies('a: b', 'a: c').replaceAll('\n', '\r'),
      11,
      'CR',
    ],
  ])('names %s as the cause', async (_, text, line, words) => {
    expect(await faultsOf(text)).toMatchObject([{ line, message: expect.stringContaining(words) }]);
  });

  it.each([
    ['CR line ends', `# first\n${policy()}`.replaceAll('\n', '\r')],
    ['such characters in a comment', policy('# a:\u00a0“b”')],
    [
      'such characters in a valid value',
      policy().replace('name: a', 'name: a, annotations: { b: “c” }'),
    ],
  ])('accepts %s', async (_, text) => {
    expect(await faultsOf(text)).toEqual([]);
  });
});

describe('verify', () => {
  it.each(['', '# to come\n---\n', 'Error: no such chart', 'kind: List\nitems: []'])(
    'does not pass %j, which holds no object, also beside files that do',
    async (text) => {
      expect(await verifyText(text, join(root, 'examples'))).toMatchObject({
        code: 2,
        complaint: expect.stringMatching(/no Kubernetes objects found in \S+a\.yaml/),
      });
    },
  );

  it.each([
    ['a misspelt group', policy().replace('.dev', '.io'), '`apiVersion`'],
    [
      'a star without quotes',
      policy('priority: *high'),
      'line 10, column 13: a string that begins',
    ],
    ['a name that kubectl takes for false', policy('', 'HealingPolicy', 'no'), '`metadata.name`'],
    ['cluster policies of the same namespaces', clusterPolicies('a: b', 'a: b'), 'neither acts'],
    ['a cluster policy beside one of all namespaces', clusterPolicies('', 'a: b'), 'neither acts'],
  ])('finds %s', async (_, text, words) => {
    expect(await verifyText(text)).toMatchObject({ code: 1, out: expect.stringContaining(words) });
  });

  it.each([
    ['`yes` for true', policy('suspend: yes')],
    ['a merge key', policy('<<: { priority: 1 }')],
    ['times as texts', policy('pauseRequests: [2026-01-01, 12:30]')],
    ['cluster policies of other namespaces', clusterPolicies('a: b', 'a: c') + policy()],
  ])('takes %s, as kubectl does', async (_, text) => {
    expect(await verifyText(text)).toMatchObject({ code: 0 });
  });

  it('shows each fault with its file, its line and the remedy, and ends with 1', async () => {
    const { code, out } = await say(nobody, ['verify', faulty]);
    await expect(out).toMatchFileSnapshot(join(here, 'golden/verify.golden'));
    expect(code).toBe(1);
  });

  it('gives a pipeline the same as JSON', async () => {
    const { out } = await say(nobody, ['verify', faulty, '-o', 'json']);
    const { faults } = JSON.parse(out) as { readonly faults: readonly object[] };
    expect(faults.length).toBeGreaterThan(10);
    expect(faults[0]).toMatchObject({ file: `${faulty}/invariants.yaml`, line: 7 });
  });

  it('finds nothing wrong with the examples, with objects of others, and of policies alone', async () => {
    for (const [path, exit] of Object.entries({
      examples: 4,
      manifests: 4,
      'examples/policies': 0,
    })) {
      const { code, out } = await say(nobody, ['verify', join(root, path), '--strict', '-ojson']);
      expect(JSON.parse(out)).toMatchObject({ faults: [], findings: [], verdict: 'Inconclusive' });
      expect(code).toBe(exit);
    }
  });

  it('ends with 2 when there is nothing to judge', async () => {
    expect(await say(nobody, ['verify', 'no-such-file.yaml'])).toMatchObject({ code: 2 });
    expect(await say(nobody, ['verify', join(root, 'docs/images')])).toMatchObject({ code: 2 });
  });
});

describe('verify, as a model checker', () => {
  const fault = PLANTED_FAULTS['a budget that requires the minimum of the HPA'];
  const yamlOf = (objects: readonly Raw[]): string =>
    objects.map((each) => `---\n${stringify(each, { aliasDuplicateObjects: false })}`).join('');
  const text = yamlOf(fault.objects(false));
  const lineOf = (part: string): number => text.split('\n').findIndex((x) => x.includes(part)) + 1;

  it.each([
    [false, [], 0],
    [false, ['--strict'], 1],
    [true, ['--strict'], 0],
    [true, ['--max-states=2'], 0],
    [true, ['--max-states=2', '--strict'], 4],
    [true, ['--timeout=0s', '--strict'], 4],
    [true, ['--timeout=soon'], 2],
    [true, ['--max-states=0'], 2],
    [true, ['--cluster'], 2],
  ])('repaired: %s, with %j, exits with %i', async (isRepaired, flags, code) => {
    const said = await verifyText(yamlOf(fault.objects(isRepaired)), ...flags);
    expect(said.code).toBe(code);
    expect(said.out.includes('no problems found')).toBe(isRepaired && flags.join() === '--strict');
  });

  it.each([
    ['leak', 0],
    ['misspelled', 1],
  ])('says whether a policy with a rule for trigger %s has a mistake', async (trigger, code) => {
    const rule = policy().replace('restart: {}', `triggers: [${trigger}], restartWorkload: {}`);
    const said = await verifyText(rule + yamlOf([deployment()]), '-n', 'shop');
    expect(said.code).toBe(code);
    expect(said.out.includes('No mistake was found in HealingPolicy shop/a.')).toBe(code === 0);
    expect(said.out).not.toContain('the model has no `actions[].triggers`');
  });

  it('reports an alias inside its own anchor with its line', async () => {
    const said = await verifyText(policy('again: *spec').replace('spec:', 'spec: &spec'), '-ojson');
    expect(JSON.parse(said.out).faults).toMatchObject([{ line: 10, object: '' }]);
  });

  it('reads lists of the API server, whose items do not repeat their kind', async () => {
    const lists = fault.objects(false).map((object) => {
      const { apiVersion, kind, ...item } = Object(object);
      return `---\n${JSON.stringify({ apiVersion, kind: `${kind}List`, items: [item] })}\n`;
    });
    expect(JSON.parse((await verifyText(lists.join(''), '-ojson')).out).verdict).toBe('Violated');
  });

  it('keeps warnings out of `faults`, and gives the lines of a finding and of its fix', async () => {
    expect(JSON.parse((await verifyText(text, '-ojson')).out)).toMatchObject({
      faults: [],
      verdict: 'Violated',
      findings: [
        {
          rule: 'Unhealable',
          object: 'HealingPolicy shop/heal',
          line: lineOf('name: restart'),
          fix: { edits: [{ field: 'spec.minAvailable', value: 2, line: lineOf('minAvailable') }] },
        },
      ],
    });
  });

  it('writes SARIF, which other commands refuse', async () => {
    const { version, runs } = JSON.parse((await verifyText(text, '-osarif', '--strict')).out);
    const at = (startLine: number) => [{ physicalLocation: { region: { startLine } } }];
    expect(version).toBe('2.1.0');
    expect(runs[0].tool.driver.rules).toContainEqual(expect.objectContaining({ id: 'Unhealable' }));
    expect(runs[0].results).toMatchObject([
      {
        ruleId: 'Unhealable',
        level: 'error',
        locations: at(lineOf('name: restart')),
        relatedLocations: at(lineOf('minAvailable')),
      },
    ]);
    expect(await say(nobody, ['pause', '-osarif'])).toMatchObject({ code: 2 });
  });

  it('puts objects without a namespace into that of -n', async () => {
    const rendered = fault
      .objects(false)
      .map((each) =>
        each.kind === 'HealingPolicy' ? each : withMetadata(each, { namespace: undefined }),
      );
    expect(await verifyText(yamlOf(rendered), '--strict')).toMatchObject({ code: 4 });
    expect(await verifyText(yamlOf(rendered), '--strict', '-nshop')).toMatchObject({ code: 1 });
  });

  const web = deployment();
  const healed = [web, policyFor(web)];
  const typo = deployment({ name: 'webb' });
  const withSpec = (object: Raw, spec: object): Raw => ({
    ...object,
    spec: { ...Object(object).spec, ...spec },
  });
  const target = (name: string) => ({ name, kind: 'Deployment', resourceName: name });
  const forAll = {
    ...withSpec(policyFor(typo), { namespaceSelector: {} }),
    kind: 'ClusterHealingPolicy',
    metadata: { name: 'all' },
  };

  it.each<[string, readonly Raw[], readonly string[]]>([
    [
      'an invariant of another name',
      [...healed, invariant(typo, { minReady: { replicas: 2 } })],
      ['spec.target'],
    ],
    ['a policy of another name', [web, hpa(web, 3, 5), policyFor(typo)], ['spec.targets']],
    ['a cluster policy of another name', [...healed, forAll], ['spec.targets']],
    [
      'a second target',
      [web, withSpec(policyFor(web), { targets: ['web', 'webb'].map(target) })],
      ['spec.targets[1]'],
    ],
    ['an autoscaler of another name', [...healed, hpa(typo, 1, 5)], ['spec.scaleTargetRef']],
    ['no rule', [web], []],
    [
      'a placeholder for the replicas',
      [withSpec(web, { replicas: '$N' }), policyFor(web)],
      ['spec.replicas'],
    ],
    ['one in a budget', [...healed, pdb({ minAvailable: '$N' })], ['spec.minAvailable']],
    [
      'one in its selector',
      [
        ...healed,
        withSpec(pdb({ minAvailable: 1 }), { selector: { matchLabels: { app: '$APP' } } }),
      ],
      ['spec.selector.matchLabels'],
    ],
    [
      'no maximum',
      [...healed, withSpec(hpa(web, 3, 5), { maxReplicas: undefined })],
      ['spec.maxReplicas'],
    ],
    ['a patch without its base', [...healed, { ...typo, spec: { replicas: 2 } }], ['spec']],
  ])('is inconclusive in every format with %s', async (_, objects, fields) => {
    const [plain, json, sarif] = await Promise.all(
      [[], ['-ojson'], ['-osarif']].map((format) =>
        verifyText(yamlOf(objects), '--strict', ...format),
      ),
    );
    expect(plain).toMatchObject({ code: 4, out: expect.not.stringMatching(/holds|no problems/) });
    expect(JSON.parse(json!.out)).toMatchObject({
      verdict: 'Inconclusive',
      unchecked: fields.map((field) => ({ field })),
    });
    expect(JSON.parse(sarif!.out).runs[0].results).toContainEqual(
      expect.objectContaining({ ruleId: 'Inconclusive', level: 'error' }),
    );
    const isAbsent = fields.some((field) => /target/i.test(field));
    const allowed = await verifyText(yamlOf(objects), ...ALLOW_ABSENT, '-osarif');
    const levels = JSON.parse(allowed.out).runs[0].results.map(
      ({ level }: { level: string }) => level,
    );
    expect([allowed.code, levels.includes('error')]).toEqual(isAbsent ? [0, false] : [4, true]);
    expect(plain!.out.includes('--allow-absent-workloads')).toBe(isAbsent);
  });

  it.each<[string, readonly Raw[], readonly string[], number, string]>([
    ['nothing', healed, [], 0, 'Inconclusive'],
    ['a search that ends early', healed, ['--max-states=2'], 4, 'Inconclusive'],
    ['an unreadable value', [...healed, pdb({ minAvailable: '$N' })], [], 4, 'Inconclusive'],
    ['a warning', fault.objects(false), [], 1, 'Violated'],
  ])(
    'accepts an absent workload, but not what else is wrong: %s',
    async (_, objects, flags, code, verdict) => {
      const said = await verifyText(
        yamlOf([...objects, forAll]),
        ...ALLOW_ABSENT,
        '-ojson',
        ...flags,
      );
      expect([said.code, JSON.parse(said.out).verdict]).toEqual([code, verdict]);
    },
  );

  it('passes rules alone, and says that no workload was explored', async () => {
    const rules = yamlOf([policyFor(web), invariant(web, { minReady: { replicas: 2 } })]);
    const { code, out } = await verifyText(rules, '--strict', '-osarif');
    expect([code, JSON.parse(out).runs[0].results]).toMatchObject([
      0,
      Array(3).fill({ ruleId: 'Inconclusive', level: 'note' }),
    ]);
    expect(await verifyText(rules, '--strict', '--timeout=0s')).toMatchObject({ code: 4 });
  });

  describe('with --cluster', () => {
    const objects = [
      { in: 'namespaces', object: { metadata: { name: 'shop' } } },
      ...fault.objects(false).map(({ apiVersion: _, kind, ...object }) => ({
        in: `${kind.toLowerCase().replace(/y$/, 'ie')}s`,
        object,
      })),
    ];
    const forbidding = (path: RegExp) =>
      say(new CannedTransport(objects, [{ path, code: 403, message: 'forbidden' }]), [
        'verify',
        '--cluster',
        '-nshop',
        '-ojson',
      ]);

    it('finds the same, and names the optional kinds that it may not list', async () => {
      expect(JSON.parse((await forbidding(/scaledobjects/)).out)).toMatchObject({
        findings: [{ rule: 'Unhealable', workloads: ['StatefulSet shop/web'] }],
        unread: ['ScaledObject'],
      });
    });

    it('gives no verdict without the PodDisruptionBudgets', async () => {
      expect(await forbidding(/poddisruptionbudgets/)).toMatchObject({ code: 1, out: '' });
    });
  });
});

it("accepts a policy in a provider's namespace only if that is allowed", async () => {
  const example = await readFile(join(root, 'examples/policies/memory-leak.yaml'), 'utf8');
  const { spec, ...head } = parse(example);
  const metadata = { name: 'leaks', namespace: 'openshift-pipelines' };
  const text = JSON.stringify({ ...head, metadata, spec: { ...spec, mode: 'Auto' } });
  const codeWith = async (name: string) =>
    (await verifyText(text, `--allowed-provider-namespaces=${name}`)).code;
  expect([await codeWith('openshift-dns'), await codeWith(metadata.namespace)]).toEqual([1, 0]);
});
