using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Authorization;

namespace Raft.Hosting;

/// <summary>Extension methods that define who may use the endpoints of <c>MapRaft</c>.</summary>
public static class RaftAuthorizationExtensions
{
    private const string Prefix = "Bearer ";
    private const int MinTokenLength = 16;

    /// <summary>
    /// Adds a policy for <c>MapRaft</c> that admits the callers who send a bearer token, as <c>raftctl</c> does with
    /// <c>RAFT_HTTP_TOKEN</c>. The application's own authentication does not change.
    /// </summary>
    /// <param name="authorization">The result of <c>AddAuthorizationBuilder</c>.</param>
    /// <param name="name">The policy's name.</param>
    /// <param name="token">A secret, as from <c>openssl rand -hex 32</c>. If it is null or empty, nobody is admitted.</param>
    /// <returns>The same builder, for chaining.</returns>
    /// <exception cref="ArgumentException">The token has fewer than 16 characters.</exception>
    /// <example>
    /// <code>
    /// builder.Services.AddAuthorizationBuilder().AddRaftTokenPolicy("operators", builder.Configuration["RAFT_HTTP_TOKEN"]);
    /// </code>
    /// </example>
    public static AuthorizationBuilder AddRaftTokenPolicy(this AuthorizationBuilder authorization, string name, string? token)
    {
        ArgumentNullException.ThrowIfNull(authorization);
        if (token?.Trim() is { Length: > 0 and < MinTokenLength } weak)
        {
            throw new ArgumentException(
                $"The token of the policy '{name}' has {weak.Length} characters; use at least {MinTokenLength} random ones, for "
                    + "example from 'openssl rand -hex 32'.",
                nameof(token));
        }

        var expected = string.IsNullOrWhiteSpace(token) ? null : Hash(token);
        return authorization.AddPolicy(name, policy => policy.RequireAssertion(request =>
            expected is not null
            && request.Resource is HttpContext context
            && context.Request.Headers.Authorization is [{ } header]
            && header.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase)
            && CryptographicOperations.FixedTimeEquals(Hash(header[Prefix.Length..]), expected)));
    }

    // Hashes have one length, so the comparison does not reveal the token's.
    private static byte[] Hash(string token) => SHA256.HashData(Encoding.UTF8.GetBytes(token.Trim()));
}
