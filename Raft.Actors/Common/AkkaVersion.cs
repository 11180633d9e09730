namespace Raft.Actors.Common;

/// <summary>
/// Refuses an untested Akka.NET. The library uses some of its internal types, and reproduces Akka.Remote's envelope. The
/// packages declare the same range, but NuGet only warns when an application overrides it.
/// </summary>
internal static class AkkaVersion
{
    private static readonly Version Lowest = new(1, 5, 75);
    private static readonly Version FirstUnsupported = new(1, 6);

    /// <exception cref="RaftConfigurationException">A loaded assembly has an unsupported version.</exception>
    public static void RequireSupported()
    {
        foreach (var type in new[] { typeof(ActorSystem), typeof(Akka.Remote.RemoteSettings), typeof(Akka.Persistence.Recovery) })
        {
            RequireSupported(type.Assembly.GetName());
        }
    }

    /// <inheritdoc cref="RequireSupported()" />
    public static void RequireSupported(System.Reflection.AssemblyName assembly)
    {
        if (assembly.Version < Lowest || assembly.Version >= FirstUnsupported)
        {
            throw new RaftConfigurationException(
                $"{assembly.Name} {assembly.Version} is not supported, because RaftAkka depends on its internals; use a version "
                + $"from {Lowest} and below {FirstUnsupported}, or upgrade RaftAkka");
        }
    }
}
