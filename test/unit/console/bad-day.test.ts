// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { badDayReader, badDayView } from '../../fixtures/console/bad-day.ts';
import { StoredRequest } from '../../fixtures/console/stored-request.ts';

describe('a request', () => {
  const requestFor = async (mayRead: boolean) =>
    (await badDayView('approvals', { namespace: 'pending' }, badDayReader(mayRead))).pending.value!
      .rows[0]!;

  it('begins with the image, ends with checksums and labels, and lists its warnings', async () => {
    const { fields = [], warnings } = await requestFor(true);
    expect(fields[0]).toMatchObject({
      object: 'Deployment web',
      now: 'registry.example.com/web:1.2.0',
      after: 'registry.example.com/web:1.1.0',
    });
    expect(fields.map(({ isMinor }) => Number(isMinor)).join('')).toBe('0000111111');
    expect(warnings).toEqual(
      ['intended', 'are replaced', 'helm rollback'].map((each) => expect.stringContaining(each)),
    );
  });

  it('has the same fields without values for a user who may not read them', async () => {
    expect((await requestFor(false)).fields).toEqual(
      (await requestFor(true)).fields?.map(({ now, after, ...field }) => field),
    );
  });

  it('has the fields of a rollback', async () => {
    const { pending } = await new StoredRequest('rollback-approval').view('approvals');
    expect(pending.value?.rows[0]?.fields?.[0]?.path).toMatch(/^containers\[/);
  });
});
