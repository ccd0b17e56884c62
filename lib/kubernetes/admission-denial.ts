/**
 * True if a write was denied by an admission webhook or policy, and not by RBAC. A webhook can choose any status,
 * including 403 and 404, so only the message shows the difference. Sources: apiserver,
 * admission/plugin/webhook/errors/statuserror.go (ToStatusErr) and admission/plugin/policy/validating.
 */
export function isAdmissionDenial(message: string): boolean {
  return WEBHOOK_DENIAL.test(message) || POLICY_DENIAL.test(message);
}

/** Both patterns are anchored at the start, because user names and other messages may contain the same words. */
const WEBHOOK_DENIAL = /^admission webhook "[^"]*" denied the request\b/;
const POLICY_DENIAL =
  /^[\w.-]+( "[^"]*")? is forbidden: ValidatingAdmissionPolicy '[^']*' (with binding '[^']*' )?denied request\b/;
