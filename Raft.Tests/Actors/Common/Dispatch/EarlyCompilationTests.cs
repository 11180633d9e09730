using Akka.Event;
using Raft.Actors.Common.Dispatch;

namespace Raft.Tests.Actors.Common.Dispatch;

public sealed class EarlyCompilationTests
{
    [Fact]
    public void All_selected_methods_are_compiled_without_failures()
    {
        var log = new CountingLogger();

        Assert.InRange(EarlyCompilation.Compile(log), 5_000, 50_000);
        Assert.Equal(0, log.Count);
    }

    private sealed class CountingLogger() : LoggingAdapterBase(DefaultLogMessageFormatter.Instance)
    {
        public int Count { get; private set; }

        public override bool IsDebugEnabled => true;

        public override bool IsInfoEnabled => true;

        public override bool IsWarningEnabled => true;

        public override bool IsErrorEnabled => true;

        protected override void NotifyLog(LogLevel logLevel, object message, Exception? cause = null) => Count++;
    }
}
