using System.Collections.Immutable;
using System.Net;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Policy;
using Microsoft.Extensions.Hosting;
using Raft.AspNetCore.Requests;
using Raft.Messages;

namespace Raft.AspNetCore;

/// <summary>
/// Grants roles by evaluating the application's authorization policies. ASP.NET Core's authorization middleware is unsuitable
/// here: it cannot express "any of these policies", an enclosing AllowAnonymous would disable it, and it redirects API
/// clients to a login page.
/// </summary>
internal sealed class PolicyAuthorizer
{
    private readonly ImmutableArray<(Role Role, string Name, AuthorizationPolicy Policy)> _grants;

    /// <summary>Resolves the policy for each role.</summary>
    /// <exception cref="InvalidOperationException">The application has no policy with a given name.</exception>
    public PolicyAuthorizer(IServiceProvider services, params (Role Role, string? Policy)[] grants)
    {
        using var scope = services.CreateScope();
        var policies = scope.ServiceProvider.GetService<IAuthorizationPolicyProvider>();
        _grants =
        [
            .. grants.Where(static grant => grant.Policy is not null).Select(grant => (
                grant.Role,
                grant.Policy!,
                policies?.GetPolicyAsync(grant.Policy!).GetAwaiter().GetResult() ?? throw new InvalidOperationException(
                    $"MapRaft({RoleName(grant.Role)}: \"{grant.Policy}\"): the application has no such policy; add it with "
                    + "services.AddAuthorizationBuilder().AddPolicy(…), or correct the name."))),
        ];
    }

    private enum Verdict
    {
        Unauthenticated,
        Forbidden,
        Allowed,
    }

    public async Task<bool> IsAuthorizedAsync(HttpContext context, Role role) =>
        await EvaluateAsync(context, role) == Verdict.Allowed;

    /// <summary>Requires the caller to have a role.</summary>
    /// <exception cref="RequestRefusedException">The caller is not authenticated, or does not have the role.</exception>
    public async Task RequireAsync(HttpContext context, Role role)
    {
        var verdict = role == Role.None ? Verdict.Allowed : await EvaluateAsync(context, role);
        if (verdict == Verdict.Allowed)
        {
            return;
        }

        var names = string.Join(" or ", _grants.Where(grant => grant.Role >= role).Select(static grant => $"'{grant.Name}'"));
        if (verdict == Verdict.Unauthenticated && names.Length > 0)
        {
            var cause = RelayedRequest.FindSign(context) is { } sign
                ? $". This request {sign}, so its address grants nothing"
                : null;
            context.Response.Headers.WWWAuthenticate = "Bearer";
            throw new RequestRefusedException(
                StatusCodes.Status401Unauthorized,
                "authentication required: log in to the application, or send a token that it accepts (raftctl: RAFT_HTTP_TOKEN)"
                    + cause);
        }

        throw new RequestRefusedException(
            StatusCodes.Status403Forbidden,
            names.Length > 0
                ? $"this request requires the application's policy {names}, which you do not satisfy"
                : "this request is disabled: the application configures no policy for it, "
                    + $"as in MapRaft({RoleName(role)}: \"…\")");
    }

    /// <summary>Challenges an unauthenticated user who opens the dashboard.</summary>
    /// <returns><see langword="true"/> if the challenge produced a response, such as a redirect to a login page.</returns>
    public async Task<bool> TryChallengeAsync(HttpContext context)
    {
        if (_grants.IsEmpty || context.RequestServices.GetService<IAuthenticationSchemeProvider>() is not { } schemeProvider
            || await EvaluateAsync(context, Role.Read) != Verdict.Unauthenticated)
        {
            return false;
        }

        var schemes = _grants[0].Policy.AuthenticationSchemes;
        var defaultScheme = await schemeProvider.GetDefaultChallengeSchemeAsync();
        foreach (var scheme in schemes.Count == 0 && defaultScheme is not null ? [defaultScheme.Name] : schemes)
        {
            await context.ChallengeAsync(scheme);
            if (context.Response.HasStarted || context.Response.Headers.Location.Count > 0)
            {
                return true;
            }
        }

        return false;
    }

    private static string RoleName(Role role) => role.ToString().ToLowerInvariant();

    private static bool IsLoopback(IPAddress? caller) => caller is not null && IPAddress.IsLoopback(caller);

    private static async Task<Verdict> EvaluatePolicyAsync(HttpContext context, AuthorizationPolicy policy, bool needsCredential)
    {
        var user = context.User;
        var evaluator = context.RequestServices.GetRequiredService<IPolicyEvaluator>();
        var login = await evaluator.AuthenticateAsync(policy, context);
        var result = await evaluator.AuthorizeAsync(policy, login, context, resource: context);
        var lacksCredential = needsCredential && result.Succeeded && !login.Succeeded && !await DependsOnTokenAsync();

        // A policy with its own authentication schemes replaces the user. Restore it before the next policy is evaluated.
        context.User = user;
        return result switch
        {
            { Succeeded: true } when !lacksCredential => Verdict.Allowed,
            { Forbidden: true } => Verdict.Forbidden,
            _ => Verdict.Unauthenticated,
        };

        // A policy may check a token itself, without an authentication scheme. A header that it ignores is no credential.
        async Task<bool> DependsOnTokenAsync()
        {
            var headers = context.Request.Headers;
            var token = headers.Authorization;
            headers.Authorization = default;
            try
            {
                return !(await evaluator.AuthorizeAsync(policy, login, context, resource: context)).Succeeded;
            }
            finally
            {
                headers.Authorization = token;
            }
        }
    }

    private async Task<Verdict> EvaluateAsync(HttpContext context, Role role)
    {
        var caller = context.Connection.RemoteIpAddress;
        var isRelayed = RelayedRequest.FindSign(context) is not null;
        if (_grants.IsEmpty && !isRelayed && IsLoopback(caller)
            && context.RequestServices.GetService<IHostEnvironment>()?.IsDevelopment() == true)
        {
            return Verdict.Allowed;
        }

        // A policy that trusts loopback would otherwise make an operator of every customer who has logged in.
        context.Connection.RemoteIpAddress = isRelayed && IsLoopback(caller) ? IPAddress.None : caller;
        try
        {
            var verdict = Verdict.Unauthenticated;
            foreach (var (_, _, policy) in _grants.Where(grant => grant.Role >= role))
            {
                var own = await EvaluatePolicyAsync(context, policy, needsCredential: isRelayed);
                if (own == Verdict.Allowed)
                {
                    return own;
                }

                verdict = own == Verdict.Forbidden ? own : verdict;
            }

            return verdict;
        }
        finally
        {
            context.Connection.RemoteIpAddress = caller;
        }
    }
}
