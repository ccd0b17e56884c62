/**
 * Notes the environment, and returns the function that restores it. That changes `process.env` in place: once the object has
 * been replaced, `vi.stubEnv` can no longer delete a variable, in any file of the same process.
 */
export function keepEnvironment(): () => void {
  const before = { ...process.env };
  return () => {
    for (const name of Object.keys(process.env)) if (!(name in before)) delete process.env[name];
    Object.assign(process.env, before);
  };
}
