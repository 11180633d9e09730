using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;

namespace Raft.Host.Security;

/// <summary>Authenticates the users of <c>host.http.users</c> by their bearer tokens or client certificates.</summary>
internal sealed class UserAuthentication(UserList users, bool admitsAnyone) : IAuthenticationHandler
{
    public const string ReadPolicy = "read";
    public const string WritePolicy = "write";
    public const string OperatePolicy = "operate";

    private const string Scheme = "Bearer";

    private static readonly User Anyone = new("anyone", Messages.Role.Operate, TokenHash: []);

    private HttpContext _context = null!;

    /// <summary>Adds the authentication scheme, and a policy for each role. Without users, everyone satisfies them.</summary>
    public static void AddTo(IServiceCollection services, UserList users, bool admitsAnyone)
    {
        // AddAuthentication would also create Data Protection keys in the home directory.
        services.AddTransient(_ => new UserAuthentication(users, admitsAnyone));
        services.AddAuthenticationCore(static options => options.AddScheme<UserAuthentication>(Scheme, displayName: null));
        var policies = services.AddAuthorizationBuilder();
        foreach (var role in new[] { ReadPolicy, WritePolicy, OperatePolicy })
        {
            policies.AddPolicy(role, policy => policy.RequireAssertion(context => users.IsOpen || context.User.IsInRole(role)));
        }
    }

    public Task InitializeAsync(AuthenticationScheme scheme, HttpContext context)
    {
        _context = context;
        return Task.CompletedTask;
    }

    public Task<AuthenticateResult> AuthenticateAsync()
    {
        if ((admitsAnyone ? Anyone : FindUser()) is not { } user)
        {
            return Task.FromResult(AuthenticateResult.NoResult());
        }

        Claim[] claims = [new(ClaimTypes.Name, user.Name), new(ClaimTypes.Role, user.Role.ToString().ToLowerInvariant())];
        return Task.FromResult(AuthenticateResult.Success(new(new ClaimsPrincipal(new ClaimsIdentity(claims, Scheme)), Scheme)));
    }

    // There is no login page to redirect to: the dashboard asks for a token itself, and refusals are written as JSON.
    public Task ChallengeAsync(AuthenticationProperties? properties) => Task.CompletedTask;

    public Task ForbidAsync(AuthenticationProperties? properties) => Task.CompletedTask;

    private User? FindUser()
    {
        var header = _context.Request.Headers.Authorization.ToString();
        if (header.StartsWith($"{Scheme} ", StringComparison.OrdinalIgnoreCase))
        {
            return users.FindByToken(header[Scheme.Length..].Trim());
        }

        return _context.Connection.ClientCertificate is { } certificate ? users.FindByCertificate(certificate) : null;
    }
}
