// SPDX-License-Identifier: Apache-2.0
// What the manual of the last release shows keeps working. test/chart/released-manual.test.ts has its Helm values.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { kinds } from '../../../src/api/kinds.ts';
import { commands } from '../../../src/cli/commands/index.ts';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import {
  healingPolicySpecSchema,
  problemKinds,
  registered,
} from '../../../src/control/registered.ts';
import { ROOT } from '../../docs/markdown.ts';
import { MANUAL, MANUAL_DOCUMENTS, manualCommands } from '../../fixtures/released/manual.ts';
import { runCommand } from '../../rig/toolchain/run-command.ts';
import { CannedTransport, say } from '../../unit/cli/canned-cluster.ts';

const specOf = (name: string) => kinds(registered).find(({ kind }) => kind === name)!.spec;

describe('the YAML of the released manual', () => {
  const objects = MANUAL_DOCUMENTS.filter(({ value }) =>
    value.apiVersion?.startsWith('homeostat.dev/'),
  );

  it('has objects of the kinds that users write', () => {
    expect(new Set(objects.map(({ value }) => value.kind))).toEqual(
      new Set(['HealingPolicy', 'ClusterHealingPolicy', 'InvariantSpec', 'HealingApproval']),
    );
  });

  it.each(objects)('is accepted with all its fields: $where', ({ value }) => {
    expect(specOf(value.kind).parse(value.spec)).toMatchObject(value.spec);
  });

  const parts = MANUAL_DOCUMENTS.flatMap(({ where, value }) =>
    value.kind
      ? []
      : ((value.spec ?? value).actions?.map((step: object) => ({ where, step })) ?? []),
  );

  it.each(parts)('shows a step whose fields all exist: $where', ({ step }) => {
    expect(healingPolicySpecSchema.shape.actions.parse([step])).toMatchObject([step]);
  });

  it('shows receivers that are understood', () => {
    const texts = MANUAL_DOCUMENTS.flatMap(
      ({ value }) =>
        value.stringData?.['receivers.yaml'] ??
        (Array.isArray(value.receivers) ? JSON.stringify(value) : []),
    );
    expect(texts.map((text) => parseReceivers(text, problemKinds).receivers.length)).toEqual([
      6, 1,
    ]);
  });
});

describe('the commands of the released manual', () => {
  const shown = manualCommands(/(?:kubectl |npx )?homeostat/).map((argv) => ({
    argv,
    line: argv.join(' '),
  }));

  it.each(shown)('are understood: $line', async ({ argv }) => {
    const idle = commands.map((command) => ({
      ...command,
      run: async () => ({ data: {}, print: () => undefined }),
    }));
    const said = await say(new CannedTransport([]), argv, { commands: idle });
    expect(said).toMatchObject({ code: 0, complaint: '' });
  });

  const offline = shown.filter(({ argv }) => {
    const paths = argv.filter((word) => /[./]/.test(word));
    return paths.length > 0 && paths.every((path) => existsSync(join(MANUAL, path)));
  });

  it('include those that need only the files of a checkout', () => {
    expect(new Set(offline.map(({ argv }) => argv[0]))).toEqual(
      new Set(['backtest', 'scan', 'simulate', 'verify']),
    );
  });

  it.each(offline)('run on the released examples: $line', async ({ argv }) => {
    const args = [join(ROOT, 'src/cli/main.ts'), ...argv];
    const { code, stdout } = await runCommand(process.execPath, args, { cwd: MANUAL });
    // The cluster that the manual scans is broken.
    expect(code).toBe(argv[0] === 'scan' ? 1 : 0);
    expect(stdout).not.toBe('');
  });
});
