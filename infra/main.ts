import { berthApp } from './berth-app.ts';
import { SettingsError } from './rules.ts';

/** The entry point that `cdk.json` names. */
try {
  berthApp({ onNote: (note) => console.error(`note: ${note}`) }).synth();
} catch (error) {
  if (!(error instanceof SettingsError)) {
    throw error;
  }
  // The list of problems is all that helps; a stack trace would hide it.
  console.error(error.message);
  process.exitCode = 1;
}
