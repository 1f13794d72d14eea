// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { VERSION } from '../../../../src/base/version.ts';
import { NODE_VERSION } from '../../../../tools/release/node-binary.ts';
import { ReleaseError, readRelease } from '../../../../tools/release/settings.ts';
import { textOf } from '../../../docs/markdown.ts';

describe('the variables of a release', () => {
  it.each([{}, { VERSION: '', IMAGE: '', REPOSITORY: '' }])('have defaults: %j', (env) => {
    expect(readRelease(env)).toEqual({ version: VERSION, image: 'homeostat', repository: null });
  });

  it.each(['1.2.3', '0.10.0', '1.2.3-rc.1', '1.2.3-0a.x-y', `1.2.3-${'a'.repeat(47)}`])(
    'accept %s, with or without v',
    (version) => {
      expect(readRelease({ VERSION: version }).version).toBe(version);
      expect(readRelease({ VERSION: `v${version}` }).version).toBe(version);
    },
  );

  it.each(['team/homeostat', 'registry.example:5000/a-b/home_ostat'])(
    'accept the image %s',
    (image) => {
      expect(readRelease({ IMAGE: image }).image).toBe(image);
    },
  );

  it.each(['', '/', '.git'])('accept a repository URL that ends in "%s"', (end) => {
    const repository = 'https://git.example/Team/homeostat';
    expect(readRelease({ REPOSITORY: repository + end }).repository).toBe(repository);
  });

  const invalid = {
    VERSION: [
      'v',
      'vv1.2.3',
      'latest',
      '1.2',
      '1.2.3.4',
      '01.2.3',
      '1.2.3-01',
      '1.2.3-',
      '1.2.3-rc..1',
      '1.2.3+build',
      '1.2.3-rc-',
      ' 1.2.3',
      '1.2.3\n',
      `1.2.3-${'a'.repeat(48)}`,
    ],
    IMAGE: ['homeostat:1', 'Team/homeostat', '/homeostat', 'team/', 'homeostat@sha256:00'],
    REPOSITORY: ['team/homeostat', 'http://git.example/team/homeostat', 'https://git.example/team'],
  };
  it.each(
    Object.entries(invalid).flatMap(([name, values]) =>
      values.map((value) => [name, value] as const),
    ),
  )('refuse %s=%j', (name, value) => {
    expect(() => readRelease({ [name]: value })).toThrow(ReleaseError);
    expect(() => readRelease({ [name]: value })).toThrow(name);
  });
});

it('a release has the major version of Node that the package requires', () => {
  const { engines } = JSON.parse(textOf('package.json'));
  expect(engines.node).toBe(`>=${Number.parseInt(NODE_VERSION, 10)}`);
});
