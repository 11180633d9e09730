using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Event;

namespace Raft.Actors.Common.Dispatch;

/// <summary>
/// JIT-compiles the code for elections and connection failures in advance. Otherwise .NET compiles about 500 methods when a
/// process first loses a leader, which delays the election.
/// </summary>
internal static class EarlyCompilation
{
    private const BindingFlags DeclaredMembers = BindingFlags.DeclaredOnly
        | BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>
    /// The delay before compilation starts. A starting server is already busy, and a short-lived one does not benefit. On two
    /// cores, an extra second of CPU time at each start would be noticeable.
    /// </summary>
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(5);

    private static readonly string[] Namespaces =
    [
        "Raft.Messages", "Raft.Actors.Protocol", "Raft.Actors.Storage.Log", "Raft.Actors.Transport", "Raft.Actors.Replication",
        "Raft.Actors.Node",
        "Akka.Actor", "Akka.Dispatch", "Akka.Event", "Akka.Remote",
    ];

    /// <summary>The compiler-generated methods of records, which elections do not call.</summary>
    private static readonly HashSet<string> Unused =
        ["ToString", "PrintMembers", "Equals", "GetHashCode", "op_Equality", "op_Inequality"];

    private static int _isScheduled;

    /// <summary>
    /// Schedules the compilation on its own thread, five seconds after the process's first group starts. It takes about a
    /// second of CPU time. Later calls do nothing.
    /// </summary>
    public static void Schedule(ActorSystem system)
    {
        if (Interlocked.Exchange(ref _isScheduled, 1) == 0)
        {
            var log = system.Log;
            system.Scheduler.Advanced.ScheduleOnce(
                Delay, () => new Thread(() => Compile(log)) { IsBackground = true, Name = "raft-compilation" }.Start());
        }
    }

    /// <summary>JIT-compiles the selected methods on the calling thread, and returns how many were compiled.</summary>
    internal static int Compile(ILoggingAdapter log)
    {
        Type[] oneOfEachAssembly = [typeof(EarlyCompilation), typeof(Akka.Remote.RemoteActorRef), typeof(IActorRef)];
        var methods = oneOfEachAssembly
            .SelectMany(static type => type.Assembly.GetTypes())
            .Where(ShouldCompile)
            .SelectMany(static type => type.GetMembers(DeclaredMembers))
            .OfType<MethodBase>()
            .Where(static method => !method.IsAbstract && !method.ContainsGenericParameters && !Unused.Contains(method.Name));
        var compiled = 0;
        foreach (var method in methods)
        {
            try
            {
                RuntimeHelpers.PrepareMethod(method.MethodHandle);
                compiled++;
            }
            catch (Exception exception)
            {
                // .NET compiles the method on its first call instead, and reports any error then.
                log.Debug("failed to precompile {Type}.{Method}: {Reason}", method.DeclaringType, method.Name, exception.Message);
            }
        }

        return compiled;
    }

    private static bool ShouldCompile(Type type) =>
        !type.ContainsGenericParameters
        && !type.IsInterface
        && !type.IsSubclassOf(typeof(Delegate))
        && type.Namespace is { } typeNamespace
        && Array.Exists(Namespaces, used => typeNamespace.StartsWith(used, StringComparison.Ordinal));
}
