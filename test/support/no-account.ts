/** What AWS tools read in tests: credentials that no account has, and an address where nothing answers. */
export const NO_ACCOUNT = {
  AWS_ACCESS_KEY_ID: 'test',
  AWS_SECRET_ACCESS_KEY: 'test',
  AWS_REGION: 'us-east-1',
  AWS_DEFAULT_REGION: 'us-east-1',
  AWS_CONFIG_FILE: '/dev/null',
  AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
  AWS_EC2_METADATA_DISABLED: 'true',
  // The CDK's command would otherwise ask servers outside for notices and newer versions, and report its use.
  CDK_DISABLE_CLI_TELEMETRY: 'true',
  CDK_DISABLE_VERSION_CHECK: 'true',
  CDK_NOTICES: 'false',
  // The discard port, where nothing listens: a client without the endpoint of an emulator fails at once.
  AWS_ENDPOINT_URL: 'http://127.0.0.1:9',
  // An agent would otherwise ask the machine's own Docker.
  BERTH_RUNTIME: 'none',
  // The SDK warns of the end of Node 20 on every start, which hides what a test prints. Lambda runs a newer Node.
  AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true',
};

/** Removes the variables that AWS tools read from this process: no test may reach an account, whatever the shell holds. */
export function forgetAccount(): void {
  for (const name of Object.keys(process.env)) {
    if (/^(AWS|AMAZON|CDK|BERTH)_/.test(name) || name === 'KUBECONFIG') delete process.env[name];
  }
}
