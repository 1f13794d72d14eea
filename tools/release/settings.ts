// SPDX-License-Identifier: Apache-2.0
import { VERSION } from '../../src/base/version.ts';

/** Says which release is built, and where it will be published. */
export interface Release {
  /** Semantic version, without a `v`. */
  readonly version: string;
  /** Name of the image, without a tag. */
  readonly image: string;
  /** URL of the GitHub repository whose releases will hold the files; `null`: not known. */
  readonly repository: string | null;
}

/** A failure whose message says all that the maintainer needs. */
export class ReleaseError extends Error {}

const NUMBER = '(0|[1-9]\\d{0,8})';
const IDENTIFIER = `(${NUMBER}|\\d*[A-Za-z-][\\dA-Za-z-]*)`;
/** Semantic Versioning 2.0.0 without build metadata: an image tag cannot contain `+`. */
const SEMVER = new RegExp(`^${NUMBER}(\\.${NUMBER}){2}(-${IDENTIFIER}(\\.${IDENTIFIER})*)?$`);
/** The version is part of the label `helm.sh/chart`, whose value has 63 characters at most. */
const MAX_VERSION_LENGTH = 63 - 'homeostat-'.length;

const PATH_PART = '[a-z\\d]+(([._]|__|-+)[a-z\\d]+)*';
/** Source: OCI Distribution Specification 1.1, "Pulling manifests". */
const IMAGE_NAME = new RegExp(`^([a-z\\d.-]+:\\d+/)?${PATH_PART}(/${PATH_PART})*$`);
const REPOSITORY_URL = /^https:\/\/[\w.-]+(:\d+)?(\/[\w.-]+){2}$/;

/** Reads `VERSION`, `IMAGE` and `REPOSITORY`; an empty one counts as not set. Throws a ReleaseError for an invalid one. */
export const readRelease = (env: Readonly<Record<string, string | undefined>>): Release => {
  const invalid = (name: string, expected: string) =>
    new ReleaseError(`${name}=${JSON.stringify(env[name])} is not valid: use ${expected}.`);
  const version = (env['VERSION'] || VERSION).replace(/^v/, '');
  // A label value cannot end in a hyphen.
  if (version.length > MAX_VERSION_LENGTH || !SEMVER.test(version) || version.endsWith('-')) {
    throw invalid(
      'VERSION',
      `a semantic version such as 1.2.3, v1.2.3 or 1.2.3-rc.1, without "+" and of at most ${MAX_VERSION_LENGTH} characters`,
    );
  }
  const image = env['IMAGE'] || 'homeostat';
  if (!IMAGE_NAME.test(image)) {
    throw invalid(
      'IMAGE',
      'a lowercase image name without a tag, such as registry.example/team/homeostat',
    );
  }
  const repository = env['REPOSITORY']?.replace(/(\.git)?\/?$/, '') || null;
  if (repository !== null && !REPOSITORY_URL.test(repository)) {
    throw invalid('REPOSITORY', 'the URL of the repository, in the form https://HOST/OWNER/NAME');
  }
  return { version, image, repository };
};
