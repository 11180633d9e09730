using System.Security.Cryptography.X509Certificates;
using Raft.Messages;

namespace Raft.Host.Security;

/// <summary>Authenticates and authorizes HTTP requests against the configured users.</summary>
internal sealed class AccessCheck(UserList users)
{
    private const string Scheme = "Bearer ";

    /// <summary>The reason why a request was denied.</summary>
    /// <param name="IsAuthenticated">Whether the user was authenticated but lacks the required role.</param>
    /// <param name="Reason">The error message, including the remedy.</param>
    public sealed record Refusal(bool IsAuthenticated, string Reason);

    /// <summary>Checks a request's credentials against a required role.</summary>
    /// <param name="needed">The role that the request requires.</param>
    /// <param name="authorization">The Authorization header, or an empty string if there is none.</param>
    /// <param name="certificate">The client certificate, or null if none was presented.</param>
    /// <returns>The reason for denying the request, or null if it is allowed.</returns>
    public Refusal? Check(Role needed, string authorization, X509Certificate2? certificate)
    {
        if (needed == Role.None || users.IsOpen)
        {
            return null;
        }

        var hasToken = authorization.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase);
        var user = hasToken ? users.FindByToken(authorization[Scheme.Length..].Trim())
            : certificate is not null ? users.FindByCertificate(certificate)
            : null;
        if (user is null)
        {
            return new Refusal(IsAuthenticated: false, hasToken
                ? "the token does not match any user (host.http.users)"
                : "authentication required: send Authorization: Bearer TOKEN, or a client certificate (host.http.users)");
        }

        if (user.Role < needed)
        {
            return new Refusal(
                IsAuthenticated: true,
                $"'{user.Name}' has the role {RoleName(user.Role)} (host.http.users.{user.Name}.role), but this request "
                    + $"requires {RoleName(needed)}");
        }

        return null;
    }

    private static string RoleName(Role role) => role.ToString().ToLowerInvariant();
}
