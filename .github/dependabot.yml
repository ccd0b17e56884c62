version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: monthly
    versioning-strategy: increase
    # A package belongs to the first group that matches it.
    groups:
      aws-sdk:
        patterns: ["@aws-sdk/*", "@smithy/*", "@aws-lambda-powertools/*"]
      cdk:
        patterns: ["aws-cdk*", "@aws-cdk/*", cdk-nag, constructs]
      vitest:
        patterns: [vitest, "@vitest/*"]
      others:
        patterns: ["*"]
        update-types: [minor, patch]
    # Berth supports Node.js 20, and Dependabot does not read `engines`. CI fails for an update that these rules miss.
    ignore:
      # Most packages drop a version of Node.js in a major release.
      - dependency-name: "*"
        update-types: ["version-update:semver-major"]
      # These do so in a minor one.
      - dependency-name: "@aws-sdk/*"
        update-types: ["version-update:semver-minor"]
      - dependency-name: "@smithy/*"
        update-types: ["version-update:semver-minor"]
      - dependency-name: "@aws-lambda-powertools/*"
        update-types: ["version-update:semver-minor"]
      - dependency-name: "aws-cdk*"
        update-types: ["version-update:semver-minor"]
      - dependency-name: "@aws-cdk/*"
        update-types: ["version-update:semver-minor"]
      - dependency-name: "playwright-core"
        update-types: ["version-update:semver-minor"]
      # dependency-cruiser finds no imports with TypeScript 7.
      - dependency-name: typescript
        update-types: ["version-update:semver-major"]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
