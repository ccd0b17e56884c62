// Asks the URL ten times a second until its input closes, and prints a line for each answer. It never tries again.
process.stdin.on('end', () => process.exit()).resume();

setInterval(async () => {
  try {
    const answer = await fetch(process.argv[2], { signal: AbortSignal.timeout(30_000) });
    console.log(`${answer.status} ${(await answer.text()).trim()}`);
  } catch (error) {
    console.log(`failed: ${error.cause?.code ?? error.message}`);
  }
}, 100);
