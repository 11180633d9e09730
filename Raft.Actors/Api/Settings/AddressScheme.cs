using Akka.Configuration;

namespace Raft;

/// <summary>The scheme of an actor system's address, such as <c>akka.tcp</c>. TLS and each transport adapter extend it.</summary>
internal static class AddressScheme
{
    private const string Tcp = "akka.remote.dot-netty.tcp";

    /// <summary>Returns the scheme that an actor system will have with a configuration.</summary>
    public static string Of(Config config)
    {
        var adapters = config.GetStringList($"{Tcp}.applied-adapters", []);
        return string.Join('.', ["akka", .. adapters, config.GetBoolean($"{Tcp}.enable-ssl", false) ? "ssl.tcp" : "tcp"]);
    }

    /// <summary>
    /// Returns a member's address with TLS turned on or off as in this process. The log keeps the scheme from before such a
    /// change until a leader has been elected.
    /// </summary>
    public static string WithTlsOf(string self, string address)
    {
        const string Plain = ".tcp://";
        const string Secure = ".ssl.tcp://";
        var plain = address.Replace(Secure, Plain, StringComparison.Ordinal);
        return self.Contains(Secure, StringComparison.Ordinal) ? plain.Replace(Plain, Secure, StringComparison.Ordinal) : plain;
    }

    /// <summary>Returns a member's address, changed by <see cref="WithTlsOf"/> if the system has no transport for it.</summary>
    public static string Adapt(ExtendedActorSystem system, string address)
    {
        var adapted = WithTlsOf(system.Provider.DefaultAddress.ToString(), address);
        return adapted != address && Address.TryParse(address, out _) && !IsUsable(system, address) ? adapted : address;
    }

    /// <summary>Returns whether an actor system has a transport for an address, or has no remoting to check it against.</summary>
    public static bool IsUsable(ExtendedActorSystem system, string address) =>
        system.Provider.DefaultAddress.HasLocalScope
        || Address.Parse(address) is { HasLocalScope: true }
        || system.Provider.GetExternalAddressFor(Address.Parse(address)) is not null;

    /// <summary>Refuses an address to which Akka.Remote would silently drop all messages.</summary>
    /// <exception cref="RaftConfigurationException">The actor system has no transport for the address.</exception>
    public static void Require(ExtendedActorSystem system, string address, string setting) => RaftSettings.Check(
        IsUsable(system, address), setting, address,
        $"actor system {system.Name} reaches only addresses that begin with {system.Provider.DefaultAddress.Protocol}://; use "
            + $"that scheme, or give all processes the same {Tcp}.applied-adapters and TLS settings");
}
