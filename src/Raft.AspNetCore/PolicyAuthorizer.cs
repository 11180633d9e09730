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
            context.Response.Headers.WWWAuthenticate = "Bearer";
            throw new RequestRefusedException(
                StatusCodes.Status401Unauthorized,
                "authentication required: log in to the application, or send a token that it accepts (raftctl: RAFT_HTTP_TOKEN)");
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

    // A proxy on this machine makes every caller local, and DNS rebinding makes any web page local. Both show in the headers.
    private static bool IsLocalDeveloper(HttpContext context) =>
        context.RequestServices.GetService<IHostEnvironment>()?.IsDevelopment() == true
        && context.Connection.RemoteIpAddress is { } caller && IPAddress.IsLoopback(caller)
        && context.Request.Host.Host is "localhost" or "127.0.0.1" or "[::1]"
        && !context.Request.Headers.Keys.Any(static name => name.Contains("Forwarded", StringComparison.OrdinalIgnoreCase));

    private async Task<Verdict> EvaluateAsync(HttpContext context, Role role)
    {
        if (_grants.IsEmpty && IsLocalDeveloper(context))
        {
            return Verdict.Allowed;
        }

        var user = context.User;
        var verdict = Verdict.Unauthenticated;
        foreach (var (_, _, policy) in _grants.Where(grant => grant.Role >= role))
        {
            var evaluator = context.RequestServices.GetRequiredService<IPolicyEvaluator>();
            var login = await evaluator.AuthenticateAsync(policy, context);
            var result = await evaluator.AuthorizeAsync(policy, login, context, resource: context);

            // A policy with its own authentication schemes replaces the user. Restore it before the next policy is evaluated.
            context.User = user;
            if (result.Succeeded)
            {
                return Verdict.Allowed;
            }

            verdict = result.Forbidden ? Verdict.Forbidden : verdict;
        }

        return verdict;
    }
}
