using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Raft.Actors.Common;
using Raft.Actors.Transport.Identity;

namespace Raft.Host.Security;

/// <summary>The HTTP users and their roles, from the section <c>host.http.users</c>.</summary>
/// <param name="users">The users. If there are none, every client that can reach the port has full access.</param>
internal sealed class UserList(ImmutableArray<User> users)
{
    private const string Section = "host.http.users";
    private const string HashPrefix = "sha256:";
    private const int MinTokenLength = 16;

    // Caches each certificate's user, because a connection presents one certificate for many requests.
    private readonly ConditionalWeakTable<X509Certificate2, StrongBox<User?>> _usersByCertificate = [];

    /// <summary>Whether authentication is disabled because no users are configured.</summary>
    public bool IsOpen => users.IsEmpty;

    /// <summary>Whether any user authenticates with a client certificate.</summary>
    public bool AcceptsCertificates => users.Any(static user => user.TokenHash.IsEmpty);

    private ImmutableArray<User> Users => users;

    /// <summary>Reads the users from the configuration.</summary>
    /// <exception cref="RaftConfigurationException">A user entry is invalid; the message names it.</exception>
    public static UserList Create(Config config)
    {
        var section = config.GetConfig(Section);
        return new UserList(
            [.. (section is null ? [] : section.AsEnumerable()).Select(static entry => Read(entry.Key, entry.Value))]);
    }

    /// <summary>Describes a token file that has changed since this list was read; null if none has.</summary>
    public string? FindChangedToken(Config config)
    {
        try
        {
            var next = Create(config).Users;
            var changed = users.FirstOrDefault(user =>
                !next.Any(other => other.Name == user.Name && other.TokenHash.SequenceEqual(user.TokenHash)));
            return changed is null
                ? null
                : $"{Section}.{changed.Name}.token-file has changed, but this server accepts the old token until it restarts";
        }
        catch (RaftConfigurationException failure)
        {
            return $"the next start would fail: {failure.Message}";
        }
    }

    /// <summary>Returns the user that owns a token, or null.</summary>
    public User? FindByToken(string token)
    {
        var hash = Hash(token);
        return users.FirstOrDefault(user => CryptographicOperations.FixedTimeEquals(user.TokenHash.AsSpan(), hash.AsSpan()));
    }

    /// <summary>
    /// Returns the user named in a client certificate, or null. The certificate's chain must already have been validated.
    /// </summary>
    public User? FindByCertificate(X509Certificate2 certificate) =>
        _usersByCertificate.GetValue(certificate, presented => new StrongBox<User?>(ResolveUser(presented))).Value;

    /// <summary>Gives each user's client certificate the same role on the Raft port, if that checks identities.</summary>
    /// <exception cref="RaftConfigurationException"><c>raft.tls.roles</c> gives a user another role.</exception>
    public Config AddRolesTo(Config config)
    {
        var identity = IdentitySettings.Create(config);
        if (users.FirstOrDefault(user => identity.Roles.GetValueOrDefault(user.Name, user.Role) != user.Role) is { } conflicting)
        {
            throw new RaftConfigurationException(
                $"raft.tls.roles.{conflicting.Name} differs from {Section}.{conflicting.Name}.role; a user has one role on both "
                + "ports, so remove the first");
        }

        if (identity.Mode == IdentityMode.Off)
        {
            return config;
        }

        var roles = users.Select(static user => $"{HoconText.Quote(user.Name)} = {user.Role.ToString().ToLowerInvariant()}");
        return ConfigurationFactory.ParseString($"raft.tls.roles {{\n{string.Join('\n', roles)}\n}}").WithFallback(config);
    }

    private User? ResolveUser(X509Certificate2 certificate)
    {
        var names = CertificateIdentity.Of(certificate, listed: []).Clients.Select(static client => client.Name).ToArray();
        return users.FirstOrDefault(user => user.TokenHash.IsEmpty && names.Contains(user.Name));
    }

    private static User Read(string name, HoconValue value)
    {
        if (!ServerId.IsValid(name) || !value.IsObject())
        {
            throw new RaftConfigurationException(
                $"{Section}.{name}: use a name made of A-Z a-z 0-9 . _ - and {{ role = read, token = \"…\" }}");
        }

        var fields = value.GetObject().Items;
        if (fields.Keys.FirstOrDefault(static key => key is not ("role" or "token" or "token-file")) is { } unknown)
        {
            throw new RaftConfigurationException($"{Section}.{name}.{unknown} is unknown; use role, token or token-file");
        }

        var role = fields.TryGetValue("role", out var setting) ? setting.GetString() : string.Empty;
        return new User(name, IdentitySettings.ParseRole($"{Section}.{name}.role", role), TokenHash(name, fields));
    }

    private static ImmutableArray<byte> TokenHash(string name, Dictionary<string, HoconValue> fields)
    {
        var token = fields.TryGetValue("token", out var setting) ? setting.GetString() : null;
        if (fields.TryGetValue("token-file", out var file))
        {
            try
            {
                token = TextFile.Read(file.GetString()).Trim();
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
            {
                throw new RaftConfigurationException(
                    $"{Section}.{name}.token-file = '{file.GetString()}': failed to read the file: "
                        + $"{exception.Message}", exception);
            }
        }

        if (token is null)
        {
            return [];
        }

        if (token.Any(char.IsControl))
        {
            throw new RaftConfigurationException(
                $"{Section}.{name}: the token contains a line break or another control character, which no client can send; "
                + "give only the token, in UTF-8");
        }

        if (token.StartsWith(HashPrefix, StringComparison.OrdinalIgnoreCase))
        {
            var hash = new byte[SHA256.HashSizeInBytes];
            var hex = token.AsSpan(HashPrefix.Length);
            return Convert.FromHexString(hex, hash, out _, out var written) == System.Buffers.OperationStatus.Done
                && written == hash.Length && hex.Length == 2 * hash.Length
                    ? [.. hash]
                    : throw new RaftConfigurationException(
                        $"{Section}.{name}: '{HashPrefix}' must be followed by 64 hexadecimal digits, as printed by sha256sum");
        }

        return token.Length >= MinTokenLength
            ? Hash(token)
            : throw new RaftConfigurationException(
                $"{Section}.{name}: the token has {token.Length} characters; use at least {MinTokenLength} random characters, "
                + "for example from: openssl rand -hex 32");
    }

    private static ImmutableArray<byte> Hash(string token) => [.. SHA256.HashData(Encoding.UTF8.GetBytes(token))];
}
